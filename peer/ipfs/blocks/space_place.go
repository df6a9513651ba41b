package blocks

import (
	"cmp"
	"fmt"
	"math"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// The limit on the kept blocks of a store with a place is Limits.Cold, or the space of the disk and
// the place together, whichever is less.

// Capacity returns the limit on kept blocks, if the store has ever used its place. An outage does
// not lower it.
func (s *Store) Capacity() (bytes int64, ok bool) {
	limit, _ := s.ColdLimit()
	return limit, s.Tier().UsesPlace()
}

// ColdLimit returns the limit on kept blocks, and whether the place's space lowers it.
func (s *Store) ColdLimit() (bytes int64, byPlace bool) { return s.space.coldLimit() }

func (s *spaceLimiter) coldLimit() (bytes int64, byPlace bool) {
	setting := cmp.Or(s.limit.Load().Cold, math.MaxInt64/2)
	if measured := s.placeLimit.Load(); measured > 0 && measured < setting {
		return measured, true
	}
	return setting, false
}

// updatePlaceLimit computes placeLimit from the disk's free space. The caller holds mu, and has
// just updated stats.
func (s *spaceLimiter) updatePlaceLimit(diskFree int64) error {
	room, uploaded := s.store.Tier().Room()
	if !room.Limited {
		s.placeLimit.Store(0)
		return nil
	}
	// Some of the disk stays free for the live blocks of rewritten packs.
	free := diskFree + room.Bytes - drainingPacks*s.packSize
	if room.OnDataDisk {
		volume, err := s.measure()
		if err != nil {
			return err
		}
		free = min(free, s.stats.Cached+volume.Free-s.limit.Load().headroom(volume))
	}
	s.placeLimit.Store(max(1, s.stats.Kept+uploaded+free))
	return nil
}

// admitHeld refuses kept blocks above the limit of a store with a place. The caller holds mu.
func (s *spaceLimiter) admitHeld(class packs.Class, bytes int64) error {
	exceeds := func() bool {
		limit, _ := s.coldLimit()
		return s.stats.Held()+s.admittedBytes+bytes > limit
	}
	if class != packs.Kept || !s.store.HasCold() || !exceeds() {
		return nil
	}
	if _, _, err := s.remeasure(); err != nil || !exceeds() {
		return err
	}
	s.refused.Store(true)
	limit, byPlace := s.coldLimit()
	if byPlace {
		return fmt.Errorf("%w: %w: the disk and storage.cold take only %s; enlarge the place's volume "+
			"or quota, or store less", ErrFull, packs.ErrPlaceFull, human.Size(uint64(limit)))
	}
	return fmt.Errorf("%w: %w: storage.cold_max is %s; raise it, or store less", ErrFull,
		packs.ErrPlaceFull, human.Size(uint64(limit)))
}
