package members

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// A peer joins a cluster that has a leader and does not list the peer. Without a leader, the hello
// may only be out of date.
func TestClusterToJoin(t *testing.T) {
	h, connected := connectedHosts(t)
	self, one, two := h.ID(), connected.ID(), testkit.PeerID(t)
	of := func(leader bool, members ...peer.ID) contact {
		return contact{receivedHello: receivedHello{received: time.Now(),
			Hello: Hello{HasState: true, HasLeader: leader, Members: members}}}
	}
	failing := of(true, one, two)
	failing.failure = net.ErrClosed
	for _, r := range []struct {
		name      string
		id        peer.ID
		contact   contact
		exclusion error
		joined    time.Time
		want      peer.ID
	}{
		{name: "nobody met", id: one},
		{name: "a cluster without this peer", id: one, contact: of(true, one, two), want: one},
		{name: "a cluster with this peer", id: one, contact: of(true, one, self)},
		{name: "no leader", id: one, contact: of(false, one, two)},
		{name: "the hello fails", id: one, contact: failing},
		{name: "not connected", id: two, contact: of(true, one, two)},
		{name: "joined since the hello", id: one, contact: of(true, one, two),
			joined: time.Now().Add(time.Second)},
		{name: "removed and added again", id: one, contact: of(true, one, self),
			exclusion: fmt.Errorf("%w (by a test)", ErrRemoved), want: one},
	} {
		t.Run(r.name, func(t *testing.T) {
			o := &Options{Host: h, Exclusion: &Exclusion{refusal: r.exclusion}}
			m := &Joiner{o: o, contacts: &Contacts{host: h}, discoverer: &discoverer{o: o}}
			m.contacts.setFollowed([]peer.ID{r.id})
			m.contacts.update(r.id, func(c *contact) { *c = r.contact })
			if got := m.clusterToJoin(nil, r.joined); got != r.want {
				t.Errorf("got %q, want %q", got, r.want)
			}
		})
	}
}

// A peer joins no cluster without members of its own one.
func TestSameCluster(t *testing.T) {
	one, two, three := testkit.PeerID(t), testkit.PeerID(t), testkit.PeerID(t)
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
