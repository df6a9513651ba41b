package pins

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/placement"
)

// target is the member that gets the pins of a saved holder in a restore. Pins that shared
// blocks on one disk thus share them again.
type target struct {
	id peer.ID
	// load is the space that is reserved for those pins, and bytes the sum of their sizes.
	load, bytes uint64
}

// share returns the part of the reserved space that belongs to a pin of this size.
func (t target) share(bytes uint64) uint64 {
	return uint64(float64(bytes) * float64(t.load) / float64(max(1, t.bytes)))
}

// chooseTargets returns a target for each saved holder that no longer stores pins.
func chooseTargets(saved backup.Holders, c placement.Cluster) map[peer.ID]target {
	all := make(map[peer.ID]target)
	m := newMatching(saved, c)
	if len(m.members) == 0 {
		return all
	}
	for m.improve() {
	}
	var freeSpace, bytes uint64
	for _, member := range m.members {
		freeSpace += member.FreeSpace
	}
	for _, h := range m.holders {
		bytes += h.Bytes
	}
	for _, h := range m.holders {
		to, load := m.members[h.member], h.Bytes
		switch {
		case h.Used > 0:
			load = min(load, h.minBytes())
		case bytes > freeSpace: // the pins fit only if they share blocks, so assume that they do
			load = min(load, max(h.Largest, to.FreeSpace))
		}
		if to.ID != h.id {
			all[h.id] = target{to.ID, load, h.Bytes}
		}
	}
	return all
}

// matching assigns each saved holder to a member.
type matching struct {
	holders []savedHolder
	members []placement.Member
}

type savedHolder struct {
	*backup.Holder
	id     peer.ID
	common []int // Holder.Common for the holders before this one
	member int   // an index into matching.members
	fixed  bool  // the matched member has the holder's disk
}

// minBytes returns the space that the holder's pins are known to need.
func (h savedHolder) minBytes() uint64 { return max(h.Used, h.Largest) }

// newMatching deals the holders to the members that take pins, the fullest to the largest.
func newMatching(saved backup.Holders, c placement.Cluster) (m matching) {
	for _, member := range c.Members {
		if member.Stores() && member.Connected() && member.Size > 0 {
			// Ignore differences below 1 %, so that a resumed restore finds the same matching.
			noise := max(0, bits.Len64(member.Size)-8)
			member.Size = member.Size >> noise << noise
			m.members = append(m.members, member)
		}
	}
	slices.SortFunc(m.members, func(a, b placement.Member) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.ID, b.ID))
	})
	fullestFirst := slices.SortedFunc(maps.Keys(saved), func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(saved[b].Used, saved[a].Used),
			cmp.Compare(saved[b].Bytes, saved[a].Bytes), cmp.Compare(a, b))
	})
	for i, id := range fullestFirst {
		h := savedHolder{Holder: saved[id], id: id, member: i % max(1, len(m.members))}
		hasDisk := func(to placement.Member) bool { return to.ID == id || to.ID == c.NewIDs[id] }
		if at := slices.IndexFunc(m.members, hasDisk); at >= 0 {
			h.member, h.fixed = at, true
		} else if own, member := c.Member(id); member && !own.Edge {
			continue // it is away or draining, and keeps its pins until the mover takes them
		}
		for _, earlier := range m.holders {
			h.common = append(h.common, h.Common[earlier.id])
		}
		m.holders = append(m.holders, h)
	}
	return m
}

// improve makes each move of one holder, and each swap of two, that lowers the cost. It reports
// whether there was any.
func (m matching) improve() (improved bool) {
	best := m.cost()
	try := func(a, b *int) {
		*a, *b = *b, *a
		if cost := m.cost(); slices.Compare(cost, best) < 0 {
			best, improved = cost, true
		} else {
			*a, *b = *b, *a
		}
	}
	for i := range m.holders {
		if m.holders[i].fixed {
			continue
		}
		for to := range m.members {
			try(&m.holders[i].member, &to)
		}
		for j := range i {
			if !m.holders[j].fixed {
				try(&m.holders[i].member, &m.holders[j].member)
			}
		}
	}
	return improved
}

// cost measures the drawbacks of the matching, the gravest first.
func (m matching) cost() []float64 {
	var merged, overflow, sameMember, sameZone, fill float64
	least, likely := make([]float64, len(m.members)), make([]float64, len(m.members))
	for _, h := range m.holders {
		least[h.member] += float64(h.minBytes())
		likely[h.member] += float64(cmp.Or(h.Used, h.Bytes))
		for j, pins := range h.common {
			if other := m.holders[j].member; other == h.member {
				merged++
				sameMember += float64(pins)
			} else if m.members[other].Zone == m.members[h.member].Zone {
				sameZone += float64(pins)
			}
		}
	}
	for i, member := range m.members {
		overflow += max(0, least[i]-float64(member.Size))
		fill += likely[i] * likely[i] / float64(member.Size)
	}
	return []float64{merged, overflow, sameMember, sameZone, fill}
}
