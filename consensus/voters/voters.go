// Package voters decides which members of a cluster vote. [Next] is a pure function, and the leader
// applies its steps until there are none.
//
// Promises: the voters are spread over the zones as evenly as the members allow. No step reduces
// the number of voters that may fail, except for the steps down to the limit and those that take
// the vote of an edge. No step loses the majority. The steps end while nothing else changes.
//
// Limit: the number of voters never shrinks for the sake of zones. If the other zones have too few
// members, one zone has the majority.
package voters

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Health is a member's condition, as the leader sees it.
type Health int

// The conditions of a member, from best to worst.
const (
	Stable     Health = iota // has kept up with the log for a while
	Responsive               // responds, but is new, has just returned, or lags
	Silent                   // unresponsive for no longer than a restart takes
	Lost                     // unresponsive for longer than a restart takes
)

// Member describes one member of the cluster.
type Member struct {
	ID         peer.ID
	Zone       string // members without one share the empty zone
	Health     Health
	Voter      bool
	Leader     bool
	Draining   bool
	Ineligible bool // the member must not vote
}

func (m Member) responds() bool { return m.Health <= Responsive }

// Step is the next change. At most one of its fields is set.
type Step struct {
	Promote []peer.ID
	Demote  peer.ID
	// Successors are set if the leader must lose its vote. Any of them may take over.
	Successors []peer.ID
}

// Next returns the next step towards at most limit voters. With a limit of 0, all members vote that
// are eligible.
//
// A silent voter loses its vote before its replacement gets one, so a majority never needs more
// peers than before. A voter that responds loses it afterwards, so as many may fail as before.
func Next(members []Member, limit int) Step {
	if limit == 0 {
		limit = len(members)
	}
	p := newPlan(members, limit)
	if successors := p.successors(); len(successors) > 0 {
		return Step{Successors: successors}
	}
	for _, m := range p.surplus {
		if !m.responds() && p.canDemote(m) {
			return Step{Demote: m.ID}
		}
	}
	vacant := limit - len(p.kept) - len(p.surplus)
	if vacant > 0 && len(p.missing) > 0 {
		return Step{Promote: ids(p.missing[:min(vacant, len(p.missing))])}
	}
	// A vote moves between responsive members only while the voters are stable, or away from an
	// ineligible one.
	movable := slices.DeleteFunc(slices.Clone(p.surplus), func(m Member) bool {
		return !m.Ineligible && !p.isStable()
	})
	if len(movable) == 0 {
		return Step{}
	}
	if len(p.missing) > 0 && vacant == 0 {
		return Step{Promote: ids(p.missing[:1])}
	}
	for _, m := range movable {
		if p.canDemote(m) {
			return Step{Demote: m.ID}
		}
	}
	return Step{Promote: ids(p.missing[:min(1, len(p.missing))])}
}

// plan compares the current voters with the chosen ones.
type plan struct {
	kept    []Member // voters that keep their vote
	missing []Member // chosen members that have no vote yet
	surplus []Member // voters that are not chosen; the least suitable comes first
}

func newPlan(members []Member, limit int) plan {
	var p plan
	chosen := choose(members, limit)
	for _, m := range chosen {
		if m.Voter {
			p.kept = append(p.kept, m)
		} else {
			p.missing = append(p.missing, m)
		}
	}
	for _, m := range members {
		if m.Voter && !slices.Contains(chosen, m) {
			p.surplus = append(p.surplus, m)
		}
	}
	slices.SortFunc(p.surplus, func(a, b Member) int {
		return cmp.Or(falseFirst(b.Ineligible, a.Ineligible), bySuitability(b, a))
	})
	return p
}

// choose returns the members that should vote. Each comes from a zone with the fewest voters so
// far. A lost voter stays only if no other member can replace it.
func choose(members []Member, limit int) []Member {
	left := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		return m.Ineligible || !m.Voter && m.Health != Stable
	})
	var chosen []Member
	inZone := make(map[string]int)
	for len(chosen) < limit && len(left) > 0 {
		best := slices.MinFunc(left, func(a, b Member) int {
			return cmp.Or(falseFirst(a.Health == Lost, b.Health == Lost),
				cmp.Compare(inZone[a.Zone], inZone[b.Zone]), bySuitability(a, b))
		})
		chosen = append(chosen, best)
		inZone[best.Zone]++
		left = slices.DeleteFunc(left, func(m Member) bool { return m.ID == best.ID })
	}
	return chosen
}

// bySuitability orders members of equal zones. Voters come before others, so that votes stay.
func bySuitability(a, b Member) int {
	return cmp.Or(
		falseFirst(a.Draining, b.Draining),
		falseFirst(!a.Voter, !b.Voter),
		falseFirst(!a.Leader, !b.Leader),
		cmp.Compare(a.Health, b.Health),
		cmp.Compare(a.ID, b.ID))
}

// isStable reports whether none of the kept voters is restarting, and most of them are stable.
func (p plan) isStable() bool {
	stable := 0
	for _, m := range p.kept {
		if m.Health == Silent {
			return false
		}
		if m.Health == Stable {
			stable++
		}
	}
	return stable > len(p.kept)/2 || len(p.kept) == 0
}

// canDemote reports whether a voter can lose its vote now: it does not lead, and a majority of the
// others responds.
func (p plan) canDemote(voter Member) bool {
	others, responding := 0, 0
	for _, m := range slices.Concat(p.kept, p.surplus) {
		if m.ID == voter.ID {
			continue
		}
		others++
		if m.responds() {
			responding++
		}
	}
	return !voter.Leader && responding > others/2
}

// successors returns the voters that can take over from a leader that must lose its vote.
func (p plan) successors() []peer.ID {
	i := slices.IndexFunc(p.surplus, func(m Member) bool { return m.Leader })
	if i < 0 || !p.surplus[i].Ineligible && !p.isStable() {
		return nil
	}
	return ids(slices.DeleteFunc(slices.Clone(p.kept), func(m Member) bool { return !m.responds() }))
}

func ids(members []Member) []peer.ID {
	var all []peer.ID
	for _, m := range members {
		all = append(all, m.ID)
	}
	return all
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
