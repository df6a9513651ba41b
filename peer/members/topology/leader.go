package topology

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// minGain is the least time by which a better leader must shorten the round trip to a majority.
const minGain = 10 * time.Millisecond

// A log is slower than another if its syncs take slowFactor times as long, and minSlowness longer.
const (
	slowFactor  = 5
	minSlowness = 100 * time.Millisecond
)

// CheckLeader returns the reason why a member must not get the lead, or nil.
func (t Table) CheckLeader(m Member) error {
	switch {
	case !m.Voter:
		return errors.New("it has no vote")
	case m.Links == nil:
		return errors.New("it does not answer this peer")
	case m.UnfitReason != "":
		return errors.New(m.UnfitReason)
	case !t.hasMajority(m.Reaches):
		return errors.New("it does not reach a majority of the voters")
	}
	return nil
}

// BetterLeaders returns the voters that would clearly be better leaders than the given member, the
// best one first.
func (t Table) BetterLeaders(than peer.ID) Table {
	leader, _ := t.Member(than)
	if leader.Links == nil {
		return nil
	}
	better := t.filter(func(m Member) bool {
		return t.CheckLeader(m) == nil && (t.Reach(m) > t.Reach(leader) || t.servesBetter(m, leader))
	})
	slices.SortStableFunc(better, func(a, b Member) int {
		return cmp.Or(cmp.Compare(t.Reach(b), t.Reach(a)), cmp.Compare(b.Place, a.Place),
			cmp.Compare(t.toMajority(a, median), t.toMajority(b, median)))
	})
	return better
}

// PoorSuccessors returns the members that a stopping leader should pass over. Each is unfit, or
// clearly worse placed than another successor. The leader's own links still count, because
// most stops are restarts.
func (t Table) PoorSuccessors(leader peer.ID) (ids []peer.ID) {
	for _, m := range t {
		better := t.BetterLeaders(m.ID).count(func(other Member) bool { return other.ID != leader })
		if m.ID != leader && (m.UnfitReason != "" || better > 0) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Reach returns the number of members that m reaches, itself included.
func (t Table) Reach(m Member) int { return t.count(m.Reaches) }

// IsSlow reports whether m is a voter whose log is slower than those of a majority of the voters.
func (t Table) IsSlow(m Member) bool { return m.Voter && t.hasMajority(m.syncsSlowerThan) }

func (m Member) syncsSlowerThan(other Member) bool {
	return other.SyncTime > 0 &&
		m.SyncTime >= max(slowFactor*other.SyncTime, other.SyncTime+minSlowness)
}

// servesBetter reports whether m would serve writes better than the leader, and cut off no further
// member. The cold place outweighs speed, because the leader reads and stores blocks for all peers.
func (t Table) servesBetter(m, leader Member) bool {
	if t.count(func(other Member) bool { return leader.Reaches(other) && !m.Reaches(other) }) > 0 {
		return false
	}
	if m.Place < PlaceUnknown && leader.Place >= PlaceUnknown {
		return false
	}
	return m.RelievesPlaceOf(leader) || t.isFaster(m, leader)
}

// RelievesPlaceOf reports whether the leader's cold place fails, and that of m is known to work.
func (m Member) RelievesPlaceOf(leader Member) bool {
	return leader.Place == PlaceFails && m.Place == PlaceWorks
}

// isFaster reports whether m would commit much sooner than the leader. A slow log decides that, and
// otherwise the round trips to a majority. Busy machines reply late at random, so the median of m
// must beat the leader's fastest time.
func (t Table) isFaster(m, leader Member) bool {
	if t.IsSlow(leader) || t.IsSlow(m) {
		return !t.IsSlow(m) && leader.syncsSlowerThan(m)
	}
	own, present := t.toMajority(m, median), t.toMajority(leader, fastest)
	return own > 0 && 2*own < present && present-own >= minGain
}

// toMajority returns the time in which a majority of the voters reply to the voter m. It returns 0
// if that is unknown.
func (t Table) toMajority(m Member, figure func(Link) time.Duration) time.Duration {
	times := make([]time.Duration, 0, len(t))
	for _, other := range t {
		if !other.Voter || !m.Reaches(other) {
			continue
		}
		took := roundTrip(m, other, figure)
		if took == 0 && other.ID != m.ID {
			return 0
		}
		times = append(times, took)
	}
	if len(times) < t.majority() {
		return 0
	}
	slices.Sort(times)
	return times[t.majority()-1]
}
