package spill

import (
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/placement"
)

// CanBeTarget reports whether a member can be a spill target: it must be alive, not be an edge, and
// have a known storage size.
func CanBeTarget(m placement.Member) bool {
	return m.Presence == placement.Alive && !m.Edge && m.Size > 0
}

// chooseTargets returns up to two spill targets for content of at least the given size. The first
// is a likely holder of a new pin, and the second has the most free space. No others are tried,
// because content that fits nowhere would fill one disk after the other.
func chooseTargets(c placement.Cluster, bytes uint64, except []peer.ID) []peer.ID {
	c.Members = slices.DeleteFunc(slices.Clone(c.Members), func(m placement.Member) bool {
		return !CanBeTarget(m) || !m.Stores() || m.FreeSpace <= bytes || slices.Contains(except, m.ID)
	})
	if len(c.Members) == 0 {
		return nil
	}
	pin := placement.Pin{Key: rand.Text(), Min: 1, Max: 1, Size: bytes,
		Write: &placement.Write{Need: 1}}
	emptiest := slices.MaxFunc(c.Members, func(a, b placement.Member) int {
		return cmp.Compare(a.FreeSpace, b.FreeSpace)
	})
	return slices.Compact(append(placement.Next(pin, c).Add, emptiest.ID))
}
