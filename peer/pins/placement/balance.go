package placement

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// improve replaces one holder of a pin that has its copies, if another member suits it better.
func (d *draft) improve() {
	if slices.ContainsFunc(d.staying, func(m Member) bool { return !m.measurable() }) {
		return // an absent or unmeasured holder could not confirm its copy
	}
	fullestFirst := slices.SortedStableFunc(slices.Values(d.staying),
		func(a, b Member) int { return cmp.Compare(b.fill(0), a.fill(0)) })
	movable := without(fullestFirst, d.Chosen)
	switch {
	case len(movable) > 0 && d.replace([]Member{d.worstOf(movable)}, Zones, d.movesToChosen):
	case d.SiblingStep.Reason != Nothing: // a family makes one transfer at a time
		d.replace(movable, max(Zones, d.SiblingStep.Reason), d.followsSibling)
	case d.replace(without(fullestFirst, d.requiredHolders()), Zones, improvesSpread):
	default:
		d.replace(movable, Balance, d.improvesBalance)
	}
}

func without(members []Member, ids []peer.ID) []Member {
	return slices.DeleteFunc(slices.Clone(members),
		func(m Member) bool { return slices.Contains(ids, m.ID) })
}

// movesToChosen reports whether a transfer returns the pin to a holder that a user has asked for.
func (d *draft) movesToChosen(to, from Member, rest []Member) bool {
	return slices.Contains(d.Chosen, to.ID) && !(d.ZonesFirst && improvesSpread(from, to, rest))
}

// replace gives the copy of the first possible holder to a member that is better for it, beside the
// rest of the holders. It reports whether it has found one.
func (d *draft) replace(holders []Member, why Reason,
	better func(to, from Member, rest []Member) bool) bool {
	for _, from := range holders {
		rest := slices.DeleteFunc(slices.Clone(d.staying), func(m Member) bool { return m.ID == from.ID })
		to, found := d.best(rest, func(m Member) bool { return d.hasSpace(m) && better(m, from, rest) })
		if found {
			d.add(to, why)
			d.drop(from.ID, why)
			return true
		}
	}
	return false
}

// improvesSpread reports whether a transfer puts the holders into more zones.
func improvesSpread(to, from Member, rest []Member) bool {
	return overlapWith(to, rest).less(overlapWith(from, rest))
}

// followsSibling reports whether a transfer keeps the pin with others that share its blocks.
func (d *draft) followsSibling(to, from Member, rest []Member) bool {
	return slices.Contains(d.SiblingStep.Drop, from.ID) && slices.Contains(d.SiblingStep.Add, to.ID) &&
		!improvesSpread(from, to, rest)
}

// overshoot is the share of a pin's size by which a transfer must not reverse the order of two
// members. With one half, every transfer lowers the sum of used bytes times fill over all members,
// so the transfers come to an end. The rest is a margin for errors of measurement. They also end if
// other pins keep the blocks on the fuller member, because no member rises to that one's level.
const overshoot = 0.75

// atMean is the share of a pin's size within which a member counts as being at the mean fill.
const atMean = 0.1

// improvesBalance reports whether a transfer brings the fill of two members closer, and keeps the
// zones.
func (d *draft) improvesBalance(to, from Member, rest []Member) bool {
	if from.fill(0)-to.fill(0) <= d.cluster.Tolerance || improvesSpread(from, to, rest) {
		return false
	}
	gained, freed := float64(d.SpaceNeeded(to.ID)), float64(d.Size) // both are upper bounds
	if to.fill(overshoot*gained) >= from.fill(-overshoot*freed) {
		return false
	}
	mean := d.cluster.meanFill()
	return d.cluster.Goal == Level || from.fill(-atMean*freed) > mean && to.fill(atMean*gained) < mean
}
