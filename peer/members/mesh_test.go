package members

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
)

func TestFounders(t *testing.T) {
	h := newHost(t)
	self, one, two := h.ID(), testID(t), testID(t)
	refused := fmt.Errorf("greet: %w", link.ErrSecretDiffers)
	met := func(id peer.ID) contact {
		return contact{id: id, hello: Hello{Node: "node of " + id}}
	}
	member := func(id peer.ID, members ...peer.ID) contact {
		a := met(id)
		a.hello.HasState, a.hello.Members = true, members
		return a
	}
	addrs := []string{"a:1", "b:1", "c:1"}
	for _, r := range []struct {
		name  string
		addrs []string
		peers map[string]contact
		want  []peer.ID // or else
		err   error
		says  []string
	}{
		{"alone", nil, nil, []peer.ID{self}, nil, nil},
		{"nobody met yet", addrs, nil, nil, errWaiting, []string{"trying the addresses"}},
		{"out of its own reach", addrs,
			map[string]contact{"a:1": {err: net.ErrClosed}, "b:1": met(one), "c:1": met(two)}, nil,
			errWaiting, []string{"4 peers, have 3; no answer from a:1", "this peer counts as one more"}},
		{"only itself", addrs[:1], map[string]contact{"a:1": {id: self}}, []peer.ID{self}, nil, nil},
		{"all met, itself in the list", addrs,
			map[string]contact{"a:1": {id: self}, "b:1": met(one), "c:1": met(two)},
			[]peer.ID{self, one, two}, nil, nil},
		{"all met, itself not in the list", addrs[1:],
			map[string]contact{"b:1": met(one), "c:1": met(two)}, []peer.ID{self, one, two}, nil, nil},
		{"two addresses of one peer", addrs,
			map[string]contact{"a:1": {id: self}, "b:1": met(one), "c:1": met(one)},
			[]peer.ID{self, one}, nil, nil},
		{"one missing", addrs,
			map[string]contact{"a:1": {id: self}, "b:1": met(one)}, nil, errWaiting,
			[]string{"3 peers", "have 2", "no answer from c:1"}},
		{"known but not greeted", addrs[1:2],
			map[string]contact{"b:1": {id: one}}, nil, errWaiting, []string{"no answer from b:1"}},
		{"met once, lost now", addrs[1:2],
			map[string]contact{"b:1": {id: one, hello: Hello{Node: "n"}, err: net.ErrClosed}},
			[]peer.ID{self, one}, nil, nil},
		{"all refuse the secret", addrs[1:],
			map[string]contact{"b:1": {err: refused}, "c:1": {err: refused}}, nil,
			link.ErrSecretDiffers,
			[]string{"c:1"}},
		{"one refuses, one is absent", addrs[1:],
			map[string]contact{"b:1": {err: refused}, "c:1": {err: net.ErrClosed}}, nil,
			link.ErrSecretDiffers, []string{"b:1"}},
		{"one refuses, one accepts", addrs[1:],
			map[string]contact{"b:1": {err: refused}, "c:1": met(two)}, nil, errWaiting,
			[]string{"no answer from b:1"}},
		{"a cluster without this peer", addrs[1:],
			map[string]contact{"b:1": member(one, one, two), "c:1": met(two)}, nil, errWaiting,
			[]string{"b:1", "leader"}},
		{"a cluster with this peer", addrs[1:2],
			map[string]contact{"b:1": member(one, one, self)}, nil, errWaiting,
			[]string{"b:1", "leader"}},
		{"state, but no members known", addrs[1:2],
			map[string]contact{"b:1": member(one)}, nil, errWaiting, []string{"b:1", "leader"}},
	} {
		t.Run(r.name, func(t *testing.T) {
			m := &Membership{o: Options{Host: h}, addrs: r.addrs, peers: r.peers}
			got, err := m.founders()
			slices.Sort(r.want)
			if !slices.Equal(got, r.want) || !errors.Is(err, r.err) || (r.err == nil) != (err == nil) {
				t.Fatalf("got %v, %v; want %v, %v", got, err, r.want, r.err)
			}
			for _, text := range r.says {
				if !strings.Contains(err.Error(), text) {
					t.Errorf("the error does not say %q: %v", text, err)
				}
			}
		})
	}
}

// A peer that only joins is no first member, neither in its own proposal nor in that of another.
func TestFoundersWithoutJoiners(t *testing.T) {
	h := newHost(t)
	one, two := testID(t), testID(t)
	founder := func(id peer.ID) contact { return contact{id: id, hello: Hello{Node: "node"}} }
	joiner := contact{id: two, hello: Hello{Node: "node", OnlyJoins: true}}
	for _, r := range []struct {
		name   string
		expect int
		second contact
		want   []peer.ID // or else
		says   string
	}{
		{"it only joins", NeverFound, founder(two), nil, "waiting for a cluster to join"},
		{"too few without the joiner", 3, joiner, nil, "waiting for 3 peers, have 2"},
		{"enough without the joiner", 2, joiner, []peer.ID{h.ID(), one}, ""},
		{"one at each other address", 0, joiner, []peer.ID{h.ID(), one}, ""},
	} {
		t.Run(r.name, func(t *testing.T) {
			m := &Membership{o: Options{Host: h, Expect: r.expect}, addrs: []string{"b:1", "c:1"},
				peers: map[string]contact{"b:1": founder(one), "c:1": r.second}}
			got, err := m.founders()
			slices.Sort(r.want)
			if !slices.Equal(got, r.want) || !strings.Contains(fmt.Sprint(err), r.says) {
				t.Errorf("got %v, %v; want %v, or an error with %q", got, err, r.want, r.says)
			}
		})
	}
}

// Edges are first members only beside another peer, and only if they are needed.
func TestFoundersWithEdges(t *testing.T) {
	h := newHost(t)
	one, two := testID(t), testID(t)
	met := func(id peer.ID, edge bool) contact {
		return contact{id: id, hello: Hello{Node: "node", Capacity: Capacity{Edge: edge}}}
	}
	for _, r := range []struct {
		name   string
		expect int
		edges  [3]bool // this peer, one and two
		want   []peer.ID
	}{
		{"only edges", 3, [3]bool{true, true, true}, nil},
		{"one is no edge", 3, [3]bool{true, true, false}, []peer.ID{h.ID(), one, two}},
		{"enough without this edge", 2, [3]bool{true, false, false}, []peer.ID{one, two}},
		{"enough without the others", 1, [3]bool{false, true, true}, []peer.ID{h.ID()}},
	} {
		t.Run(r.name, func(t *testing.T) {
			m := &Membership{o: Options{Host: h, Expect: r.expect, Edge: r.edges[0]},
				addrs: []string{"b:1", "c:1"},
				peers: map[string]contact{"b:1": met(one, r.edges[1]), "c:1": met(two, r.edges[2])}}
			got, err := m.founders()
			slices.Sort(r.want)
			if !slices.Equal(got, r.want) || errors.Is(err, errWaiting) != (r.want == nil) {
				t.Errorf("got %v, %v; want %v", got, err, r.want)
			}
		})
	}
}

// A peer joins a cluster with a leader that lacks it. Without a leader, the greeting may only be
// out of date.
func TestStranger(t *testing.T) {
	h := newHost(t)
	one, two := testID(t), testID(t)
	of := func(leader bool, members ...peer.ID) map[string]contact {
		return map[string]contact{"b:1": {id: one, hello: Hello{HasState: true, HasLeader: leader,
			Members: members}}}
	}
	for _, r := range []struct {
		name  string
		peers map[string]contact
		want  bool
	}{
		{"nobody met", nil, false},
		{"a cluster without this peer", of(true, one, two), true},
		{"a cluster with this peer", of(true, one, h.ID()), false},
		{"no leader", of(false, one, two), false},
		{"out of reach",
			map[string]contact{"b:1": {id: one, err: net.ErrClosed, hello: Hello{HasLeader: true}}},
			false},
	} {
		t.Run(r.name, func(t *testing.T) {
			m := &Membership{o: Options{Host: h}, peers: r.peers}
			if id, ok := m.clusterToJoin(nil); ok != r.want || (ok && id != one) {
				t.Errorf("got %s, %t, want %t", id, ok, r.want)
			}
		})
	}
}

// A peer joins no cluster without members of its own one.
func TestStrangerOfAnotherCluster(t *testing.T) {
	one, two, three := testID(t), testID(t), testID(t)
	for _, c := range []struct {
		name           string
		known, members []peer.ID
		want           bool
	}{
		{"new", nil, []peer.ID{one}, true},
		{"one in common", []peer.ID{one, two}, []peer.ID{two, three}, true},
		{"none in common", []peer.ID{one}, []peer.ID{two, three}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := sameCluster(c.known, c.members); got != c.want {
				t.Errorf("got %t", got)
			}
		})
	}
}
