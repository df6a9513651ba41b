package members

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Now returns the time by which pins, credentials and names expire: the median of the members'
// clocks, or the earlier clock if there are only two. One wrong clock therefore expires nothing
// early.
//
// A member's clock is the time in its latest hello plus the time that has passed here since. That
// interval is measured on the monotonic clock, so even an old hello stays usable. A peer that is
// alone, or has received no hello since its start, has only its own clock.
func (m *Membership) Now() time.Time {
	now := time.Now()
	clocks := []time.Time{now}
	// Outside a cluster Peers fails, and Now uses only this peer's clock.
	members, _ := m.o.Consensus.RaftConfig.Peers(context.Background())
	for _, id := range members {
		if c := m.Contacts.get(id); c.known() {
			clocks = append(clocks, c.clock(now))
		}
	}
	return median(clocks)
}

// KnowsTime reports whether Now is based on a majority of the voters. A peer may be elected before
// it has received any hello.
func (m *Membership) KnowsTime() bool {
	return m.Contacts.hasMajority(m.o.Host.ID(), m.o.Consensus.RaftConfig.Voters())
}

// hasMajority reports whether this peer has hellos from a majority of voters, counting itself.
func (cs *Contacts) hasMajority(self peer.ID, voters []peer.ID) bool {
	known := 0
	for _, id := range voters {
		if id == self || cs.get(id).known() {
			known++
		}
	}
	return known > len(voters)/2
}

// clock estimates the current time on the clock of the hello's sender.
func (h receivedHello) clock(now time.Time) time.Time { return h.Time.Add(now.Sub(h.received)) }

// median returns the middle time, or the earlier of two middle times, without a monotonic reading.
func median(clocks []time.Time) time.Time {
	slices.SortFunc(clocks, time.Time.Compare)
	return clocks[(len(clocks)-1)/2].Round(0)
}
