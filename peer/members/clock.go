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
func (p *Membership) Now() time.Time {
	now := time.Now()
	clocks := []time.Time{now}
	// Outside a cluster Peers fails, and Now uses only this peer's clock.
	members, _ := p.o.Consensus.RaftConfig.Peers(context.Background())
	for _, id := range members {
		if c := p.Contacts.get(id); c.known() {
			clocks = append(clocks, c.clock(now))
		}
	}
	return median(clocks)
}

// KnowsTime reports whether Now is based on a majority of the voters. A peer may be elected before
// it has received any hello.
func (p *Membership) KnowsTime() bool {
	return p.Contacts.hasMajority(p.o.Host.ID(), p.o.Consensus.RaftConfig.Voters())
}

// hasMajority reports whether this peer has hellos from a majority of voters, counting itself.
func (t *Contacts) hasMajority(self peer.ID, voters []peer.ID) bool {
	known := 0
	for _, id := range voters {
		if id == self || t.get(id).known() {
			known++
		}
	}
	return known > len(voters)/2
}

// clock estimates the current time on the clock of the hello's sender.
func (g receivedHello) clock(now time.Time) time.Time { return g.Time.Add(now.Sub(g.received)) }

// median returns the middle time, or the earlier of two middle times, without a monotonic reading.
func median(clocks []time.Time) time.Time {
	slices.SortFunc(clocks, time.Time.Compare)
	return clocks[(len(clocks)-1)/2].Round(0)
}
