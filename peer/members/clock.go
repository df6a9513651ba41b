package members

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Now returns the time by which pins, credentials and names expire: the median of the members'
// clocks, or the earlier of two. One wrong clock therefore expires nothing early.
//
// A member's clock is the time in its latest greeting plus the time that has passed here since.
// Setting this machine's clock does not change it, so a greeting is used as long as its sender is a
// member. A peer that is alone, or has not been greeted since its start, has only its own clock.
func (p *Membership) Now() time.Time {
	now := time.Now()
	clocks := []time.Time{now}
	members, _ := p.o.Consensus.Peers(context.Background()) // none outside a cluster
	for _, id := range members {
		s, known := p.roster.latest(id)
		if known && id != p.o.Host.ID() {
			clocks = append(clocks, s.clock(now))
		}
	}
	return median(clocks)
}

// KnowsTime reports whether Now is based on a majority of the voters. A peer may be elected before
// it has received any greeting.
func (p *Membership) KnowsTime() bool {
	return p.roster.hasMajority(p.o.Host.ID(), p.o.Consensus.Voters())
}

// hasMajority reports whether this peer has greetings from a majority of voters, counting itself.
func (r *roster) hasMajority(self peer.ID, voters []peer.ID) bool {
	greeted := 0
	for _, id := range voters {
		if _, known := r.latest(id); known || id == self {
			greeted++
		}
	}
	return greeted > len(voters)/2
}

// clock returns the current time on the sender's clock.
func (s greeting) clock(now time.Time) time.Time { return s.Time.Add(now.Sub(s.at)) }

// median returns the median, or the earlier one of two, by the wall clock alone.
func median(clocks []time.Time) time.Time {
	slices.SortFunc(clocks, time.Time.Compare)
	return clocks[(len(clocks)-1)/2].Round(0)
}

// recent reports whether less than d has passed since at, by both the wall clock and the monotonic
// clock. The latter stops while the machine is suspended, which makes the times derived from
// earlier greetings wrong.
func recent(at time.Time, d time.Duration) bool {
	now := time.Now()
	shown := now.Round(0).Sub(at.Round(0))
	return now.Sub(at) < d && shown < d && shown > -d
}
