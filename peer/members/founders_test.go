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
	"github.com/underlay/underlay/test/testkit"
)

// listed returns a neighbour for each address. It is unknown unless peers has the address.
func listed(addrs []string, peers map[string]neighbour) (all []neighbour) {
	for _, addr := range addrs {
		n := peers[addr]
		n.addr = addr
		all = append(all, n)
	}
	return all
}

func TestFounders(t *testing.T) {
	h := newHost(t)
	self, one, two := h.ID(), testkit.PeerID(t), testkit.PeerID(t)
	refused := fmt.Errorf("greet: %w", link.ErrSecretDiffers)
	met := func(id peer.ID) neighbour {
		return neighbour{id: id, hello: Hello{Node: "node of " + id}}
	}
	member := func(id peer.ID, members ...peer.ID) neighbour {
		a := met(id)
		a.hello.HasState, a.hello.Members = true, members
		return a
	}
	addrs := []string{"a:1", "b:1", "c:1"}
	for _, r := range []struct {
		name  string
		addrs []string
		peers map[string]neighbour
		want  []peer.ID // or else
		err   error
		says  []string
	}{
		{"alone", nil, nil, []peer.ID{self}, nil, nil},
		{"nobody met yet", addrs, nil, nil, errWaiting, []string{"trying the addresses"}},
		{"out of its own reach", addrs,
			map[string]neighbour{"a:1": {err: net.ErrClosed}, "b:1": met(one), "c:1": met(two)}, nil,
			errWaiting, []string{"4 peers, have 3; no answer from a:1", "this peer counts as one more"}},
		{"only itself", addrs[:1], map[string]neighbour{"a:1": {id: self}}, []peer.ID{self}, nil, nil},
		{"all met, itself in the list", addrs,
			map[string]neighbour{"a:1": {id: self}, "b:1": met(one), "c:1": met(two)},
			[]peer.ID{self, one, two}, nil, nil},
		{"all met, itself not in the list", addrs[1:],
			map[string]neighbour{"b:1": met(one), "c:1": met(two)}, []peer.ID{self, one, two}, nil, nil},
		{"two addresses of one peer", addrs,
			map[string]neighbour{"a:1": {id: self}, "b:1": met(one), "c:1": met(one)},
			[]peer.ID{self, one}, nil, nil},
		{"one missing", addrs,
			map[string]neighbour{"a:1": {id: self}, "b:1": met(one)}, nil, errWaiting,
			[]string{"3 peers", "have 2", "no answer from c:1"}},
		{"known but no hello", addrs[1:2],
			map[string]neighbour{"b:1": {id: one, err: net.ErrClosed}}, nil, errWaiting,
			[]string{"no answer from b:1"}},
		{"met once, lost now", addrs[1:2],
			map[string]neighbour{"b:1": {id: one, hello: Hello{Node: "n"}, err: net.ErrClosed}},
			[]peer.ID{self, one}, nil, nil},
		{"all refuse the secret", addrs[1:],
			map[string]neighbour{"b:1": {err: refused}, "c:1": {err: refused}}, nil,
			link.ErrSecretDiffers,
			[]string{"c:1"}},
		{"one refuses, one is absent", addrs[1:],
			map[string]neighbour{"b:1": {err: refused}, "c:1": {err: net.ErrClosed}}, nil,
			link.ErrSecretDiffers, []string{"b:1"}},
		{"one refuses, one accepts", addrs[1:],
			map[string]neighbour{"b:1": {err: refused, otherSecret: true}, "c:1": met(two)}, nil,
			errWaiting, []string{"3 peers, have 2; this peer counts"}},
		{"a cluster without this peer", addrs[1:],
			map[string]neighbour{"b:1": member(one, one, two), "c:1": met(two)}, nil, errWaiting,
			[]string{"b:1", "leader"}},
		{"a cluster with this peer", addrs[1:2],
			map[string]neighbour{"b:1": member(one, one, self)}, nil, errWaiting,
			[]string{"b:1", "leader"}},
		{"state, but no members known", addrs[1:2],
			map[string]neighbour{"b:1": member(one)}, nil, errWaiting, []string{"b:1", "leader"}},
	} {
		t.Run(r.name, func(t *testing.T) {
			got, err := Options{Host: h}.founders(listed(r.addrs, r.peers))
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
	one, two := testkit.PeerID(t), testkit.PeerID(t)
	founder := func(id peer.ID) neighbour { return neighbour{id: id, hello: Hello{Node: "node"}} }
	joiner := neighbour{id: two, hello: Hello{Node: "node", OnlyJoins: true}}
	for _, r := range []struct {
		name   string
		expect int
		second neighbour
		want   []peer.ID // or else
		says   string
	}{
		{"it only joins", NeverFound, founder(two), nil, "waiting for a cluster to join"},
		{"too few without the joiner", 3, joiner, nil, "waiting for 3 peers, have 2"},
		{"enough without the joiner", 2, joiner, []peer.ID{h.ID(), one}, ""},
		{"one at each other address", 0, joiner, []peer.ID{h.ID(), one}, ""},
	} {
		t.Run(r.name, func(t *testing.T) {
			got, err := Options{Host: h, Expect: r.expect}.founders([]neighbour{founder(one), r.second})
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
	one, two := testkit.PeerID(t), testkit.PeerID(t)
	met := func(id peer.ID, edge bool) neighbour {
		return neighbour{id: id, hello: Hello{Node: "node", Capacity: Capacity{Edge: edge}}}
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
			o := Options{Host: h, Expect: r.expect, Edge: r.edges[0]}
			got, err := o.founders([]neighbour{met(one, r.edges[1]), met(two, r.edges[2])})
			slices.Sort(r.want)
			if !slices.Equal(got, r.want) || errors.Is(err, errWaiting) != (r.want == nil) {
				t.Errorf("got %v, %v; want %v", got, err, r.want)
			}
		})
	}
}
