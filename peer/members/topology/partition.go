package topology

import "github.com/libp2p/go-libp2p/core/peer"

// ReachedBy returns the other members that are connected to m.
func (t Table) ReachedBy(m Member) Table {
	return t.filter(func(other Member) bool { return other.Links[m.ID].Up })
}

// isUp reports whether a member is known to be running.
func (t Table) isUp(m Member) bool { return m.Links != nil || len(t.ReachedBy(m)) > 0 }

// Disconnected reports whether two members are running, but lastingly fail to reach each other. At
// least one of them must report that, and the other must not contradict it.
func (t Table) Disconnected(a, b Member) bool {
	aLost, bLost := a.Links[b.ID].Lost, b.Links[a.ID].Lost
	agreed := aLost && bLost || aLost && b.Links == nil || bLost && a.Links == nil
	return agreed && t.isUp(a) && t.isUp(b)
}

// CountDisconnected returns the number of members that are disconnected from m.
func (t Table) CountDisconnected(m Member) int {
	return t.count(func(other Member) bool { return t.Disconnected(m, other) })
}

// BetterObserver returns a member that is cut off from none, if the given one is cut off from some.
// Otherwise it returns "".
func (t Table) BetterObserver(than peer.ID) peer.ID {
	if own, _ := t.Member(than); t.CountDisconnected(own) == 0 {
		return ""
	}
	for _, m := range t {
		if m.Links != nil && t.CountDisconnected(m) == 0 {
			return m.ID
		}
	}
	return ""
}

// IsEssential reports whether the loss of m would stop writes only because other voters are
// disconnected: a majority would remain, but none of them could lead it.
func (t Table) IsEssential(m Member) bool {
	remains := func(other Member) bool { return other.ID != m.ID && t.isUp(other) }
	return t.hasMajority(remains) && t.canElect(t.isUp) && !t.canElect(remains)
}

// canElect reports whether one of the running voters reaches a majority.
func (t Table) canElect(running func(Member) bool) bool {
	return t.count(func(leader Member) bool {
		return leader.Voter && running(leader) && t.hasMajority(func(m Member) bool {
			return running(m) && !t.Disconnected(leader, m)
		})
	}) > 0
}
