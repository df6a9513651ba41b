package members

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/members/topology"
)

// This file reports this peer's links to the other members, and collects their reports in a table.

const (
	// roundTripWindow is the period over which round trips are summarized.
	roundTripWindow = time.Minute
	// lostAfter is how long a member must be out of reach before its link counts as lost.
	lostAfter = 10 * time.Second
)

// roundTrips summarizes how long this peer's recent hellos to another one took.
type roundTrips struct {
	samples         []roundTrip // the oldest first; use them only under the lock of Contacts
	fastest, median time.Duration
}

type roundTrip struct{ sent, replied time.Time }

// add records a round trip, and forgets those from before the window.
func (r *roundTrips) add(latest roundTrip) {
	r.samples = append(slices.DeleteFunc(r.samples, func(s roundTrip) bool {
		return latest.replied.Sub(s.replied) > roundTripWindow
	}), latest)
	times := make([]time.Duration, len(r.samples))
	for i, s := range r.samples {
		times[i] = s.replied.Sub(s.sent)
	}
	slices.Sort(times)
	r.fastest, r.median = times[0], times[(len(times)-1)/2]
}

// ownLinks describes this peer's link to each of the given members, in their order.
func (m *Membership) ownLinks(members []peer.ID) []topology.Link {
	all := make([]topology.Link, len(members))
	for i, id := range members {
		switch c := m.Contacts.get(id); {
		case id == m.o.Host.ID():
		case m.Contacts.Responds(id):
			all[i] = topology.Link{Up: true, Fastest: c.roundTrips.fastest, Median: c.roundTrips.median}
		default:
			all[i].Lost = min(time.Since(c.received), time.Since(m.process.Started)) > lostAfter
		}
	}
	return all
}

// unfitReason returns the reason why this peer should not lead now, or "".
func (m *Membership) unfitReason() string {
	if m.o.Edge {
		return "it is an edge"
	}
	return m.o.Consensus.Leadership.UnfitReason()
}

// Topology returns the links between the members, from the latest hellos. It calls no other peer
// and reads no record.
func (m *Membership) Topology(ctx context.Context) topology.Table {
	members, voters := m.sortedMembers(ctx), m.o.Consensus.RaftConfig.Voters()
	table := make(topology.Table, len(members))
	for i, id := range members {
		hello := m.Contacts.get(id).Hello
		if id == m.o.Host.ID() {
			hello = Hello{Process: m.process.Process, Members: members, Links: m.ownLinks(members),
				UnfitReason: m.unfitReason(), SyncTime: m.o.Consensus.Leadership.SyncTime(),
				Node: m.o.Node.Identity, Capacity: m.stored.Last().capacity}
		}
		table[i] = topology.Member{ID: id, Voter: slices.Contains(voters, id), Process: hello.Process}
		if m.Contacts.Responds(id) {
			table[i].Links, table[i].UnfitReason = hello.linksByID(), hello.UnfitReason
			table[i].Node, table[i].Place = hello.Node, hello.Capacity.Place
			table[i].Sick, table[i].SyncTime = m.Contacts.SickVolumes(id), hello.SyncTime
		}
	}
	return table
}

// linksByID returns the links that a hello reports, or nil if it has no such report.
func (h Hello) linksByID() map[peer.ID]topology.Link {
	if len(h.Links) == 0 || len(h.Links) != len(h.Members) {
		return nil
	}
	byID := make(map[peer.ID]topology.Link, len(h.Links))
	for i, id := range h.Members {
		byID[id] = h.Links[i]
	}
	return byID
}
