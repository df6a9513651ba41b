package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// overlap counts the holders that share a member's zone, and its tags.
type overlap struct{ zone, tags int }

func overlapWith(m Member, holders []Member) (o overlap) {
	for _, other := range holders {
		if other.ID == m.ID {
			continue
		}
		if other.Zone == m.Zone {
			o.zone++
		}
		if other.Tags == m.Tags {
			o.tags++
		}
	}
	return o
}

func (o overlap) compare(other overlap) int {
	return cmp.Or(cmp.Compare(o.zone, other.zone), cmp.Compare(o.tags, other.tags))
}

func (o overlap) less(other overlap) bool { return o.compare(other) < 0 }

// hasSpace selects the members that can take the pin now.
func (d *draft) hasSpace(m Member) bool {
	if !m.Stores() || m.Presence != Alive {
		return false
	}
	if w := d.Write; w != nil && (m.ID == w.Receiver || slices.Contains(w.Prefer, m.ID)) {
		return m.FreeSpace > 0
	}
	return m.Fits(d.SpaceNeeded(m.ID))
}

// best returns the eligible member that suits the pin best, beside some holders.
func (d *draft) best(beside []Member, eligible func(Member) bool) (best Member, found bool) {
	var all []Member
	for _, m := range d.cluster.Members {
		if !d.lists(m.ID) && eligible(m) {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return Member{}, false
	}
	preferred := d.preferred(all, d.Max-len(beside))
	return slices.MinFunc(all, func(a, b Member) int {
		order := cmp.Or(
			cmp.Compare(position(d.requiredHolders(), a.ID), position(d.requiredHolders(), b.ID)),
			cmp.Compare(a.Presence, b.Presence),
			overlapWith(a, beside).compare(overlapWith(b, beside)),
			cmp.Compare(position(d.Chosen, a.ID), position(d.Chosen, b.ID)),
			compareBool(d.SharesBlocks(b.ID), d.SharesBlocks(a.ID)),
			cmp.Compare(position(preferred, a.ID), position(preferred, b.ID)))
		if order != 0 {
			return order
		}
		return byScore(d.Key, a.ID, b.ID, weight(a), weight(b))
	}), true
}

// preferred lists the candidates that a request takes first for its missing holders, the best
// first. They save a transfer, or have so much free space that it is wasted unless they get every
// pin.
func (d *draft) preferred(candidates []Member, missing int) []peer.ID {
	if d.Write == nil {
		return nil
	}
	ids := slices.Clip(d.Write.Prefer)
	var freeSpace uint64
	for _, m := range candidates {
		freeSpace += m.FreeSpace
	}
	for _, m := range candidates {
		if missing > 1 && m.FreeSpace >= freeSpace/uint64(missing) {
			ids = append(ids, m.ID)
		}
	}
	if d.cluster.IsCrowded(d.Write.Receiver, d.Size) { // the receiver's disk use includes the upload
		return ids
	}
	return append(ids, d.Write.Receiver)
}

// position returns the position of a peer in a list. Unlisted peers come last.
func position(list []peer.ID, id peer.ID) int {
	if i := slices.Index(list, id); i >= 0 {
		return i
	}
	return math.MaxInt
}

// longQueue is the number of waiting pins that halves a member's weight. It is more than a brief
// burst leaves, because members learn each other's queues only periodically.
const longQueue = 1000

// weight is a member's weight for new pins. Members with equal fill get pins in proportion to
// their size. An emptier one gets more than that, so that fill levels converge without transfers.
func weight(m Member) float64 {
	freeSpace := float64(m.FreeSpace - min(m.FreeSpace, m.Reserved))
	free := 1 - min(1, m.fill(0))
	return max(1, freeSpace*free*free/(1+float64(m.Queue)/longQueue))
}

// worstOf returns the holder that the pin needs least.
func (d *draft) worstOf(holders []Member) Member {
	return slices.MaxFunc(holders, func(a, b Member) int {
		return cmp.Or(
			cmp.Compare(position(d.requiredHolders(), a.ID), position(d.requiredHolders(), b.ID)),
			cmp.Compare(a.Presence, b.Presence),
			compareBool(a.Draining, b.Draining),
			overlapWith(a, holders).compare(overlapWith(b, holders)),
			cmp.Compare(position(d.Chosen, a.ID), position(d.Chosen, b.ID)),
			compareBool(slices.Contains(d.SiblingStep.Drop, a.ID),
				slices.Contains(d.SiblingStep.Drop, b.ID)),
			compareFill(a, b, d.cluster.Tolerance),
			byScore(d.Key, a.ID, b.ID, float64(max(1, a.Size)), float64(max(1, b.Size))))
	})
}

// compareFill compares the fill of two members. Differences within the tolerance count as none.
func compareFill(a, b Member, tolerance float64) int {
	if math.Abs(a.fill(0)-b.fill(0)) <= tolerance {
		return 0
	}
	return cmp.Compare(a.fill(0), b.fill(0))
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
