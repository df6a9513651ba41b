package packs

import "sync/atomic"

// counts holds event counters since startup.
type counts struct {
	damaged  atomic.Int64
	rebuilds atomic.Int64
	repaired atomic.Int64
	missing  atomic.Int64 // entries that are marked as damaged
}

// Stats describes the store.
type Stats struct {
	Kept     int64 // bytes of local packs of kept blocks
	Staying  int64 // the part of Kept that is never uploaded, because it has links
	Cold     int64 // bytes of the blocks that are only in cold packs
	Cached   int64 // bytes of packs of cached blocks
	Index    int64 // bytes of the index, and of the lists of uploaded packs
	Damaged  int64 // cases of damage found since the start
	Rebuilds int64 // rebuilds of the index since the start
	Missing  int64 // currently damaged or lost blocks
	Repaired int64 // damaged or lost blocks that were put again since the start
}

// Used returns how many bytes the store takes on the disk.
func (s Stats) Used() int64 { return s.Kept + s.Cached + s.Index }

// Held returns the bytes of kept blocks, on the disk or in the place.
func (s Stats) Held() int64 { return s.Kept + s.Cold }

// Stats returns the store's statistics.
func (s *Store) Stats() Stats {
	all := Stats{Damaged: s.counts.damaged.Load(), Rebuilds: s.counts.rebuilds.Load(),
		Missing: s.counts.missing.Load(), Repaired: s.counts.repaired.Load()}
	if x, release, err := s.acquire(); err == nil {
		all.Index = int64(x.db.Metrics().DiskSpaceUsage())
		release()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		if p.class == Cached {
			all.Cached += p.end
		} else {
			all.Kept += p.end
		}
	}
	for _, number := range s.cold.numbersIn(packStaying) {
		all.Staying += s.packs[number].end
	}
	totals := s.cold.sum()
	all.Cold = totals.coldLive
	all.Index += totals.listBytes
	return all
}
