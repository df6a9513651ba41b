package blocks

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// With cold packs, Limits.Cold bounds the kept blocks, and the other limits bound the disk.

const (
	// leastPacks is the number of packs that fit on a disk, so that some are written while others are
	// uploaded. Packs are smaller than usual if need be.
	leastPacks, minPackSize = 8, 1 << 20
	// drainingPacks is the number of packs that must fit beside the index and the blocks with links.
	drainingPacks = 2
)

// coldOptions completes the options of the cold packs.
func (s *spaceLimiter) coldOptions(o Options) *packs.ColdOptions {
	if o.Cold == nil {
		return nil
	}
	room := cmp.Or(o.Limits.Max, math.MaxInt64)
	volume, err := s.measure()
	if err != nil { // the first start
		volume, err = disk.Measure(o.Repo)
	}
	if err == nil && !volume.Unsized {
		room = min(room, volume.Size-minFree)
	}
	c := *o.Cold
	c.PackSize = cmp.Or(c.PackSize, min(max(room/leastPacks, minPackSize), packs.MaxPackSize))
	c.DiskFree = func() (int64, error) {
		free, _, err := s.diskFree()
		return free, err
	}
	s.packSize = c.PackSize
	return &c
}

// Capacity returns the limit on kept blocks, if the store has ever used its place. An outage does
// not lower it.
func (s *Store) Capacity() (bytes int64, ok bool) { return s.space.coldLimit(), s.UsesPlace() }

// DiskSpace returns the bytes on the disk without the cache, and the size to which they may grow.
func (s *Store) DiskSpace() (used, most int64, err error) {
	free, _, err := s.space.diskFree()
	s.space.mu.Lock()
	defer s.space.mu.Unlock()
	used = s.space.stats.Used() - s.space.stats.Cached
	return used, max(0, used+free), err
}

func (s *spaceLimiter) coldLimit() int64 { return cmp.Or(s.limit.Load().Cold, math.MaxInt64/2) }

// free returns the free space for kept blocks, which may be negative, and the total space. Both are
// those of the disk, unless its files go to the place.
func (s *spaceLimiter) free() (free, total int64, err error) {
	free, total, err = s.diskFree()
	if err != nil || !s.store.HasCold() {
		return free, total, err
	}
	s.mu.Lock()
	stats := s.stats
	s.mu.Unlock()
	limit := s.coldLimit()
	draining := s.store.Draining() && free+stats.Kept-stats.Staying >= drainingPacks*s.packSize
	if left := limit - stats.Held(); draining || left < free {
		return left, limit, nil
	}
	return free, total, nil
}

// admitHeld refuses kept blocks above the limit of a store with a place. The caller holds mu.
func (s *spaceLimiter) admitHeld(class packs.Class, bytes int64) error {
	exceeds := func() bool { return s.stats.Held()+s.admittedBytes+bytes > s.coldLimit() }
	if class != packs.Kept || !s.store.HasCold() || !exceeds() {
		return nil
	}
	if s.stats, s.admittedBytes = s.store.Stats(), 0; !exceeds() {
		return nil
	}
	s.refused.Store(true)
	return fmt.Errorf("%w: %w: storage.cold_max is %s; raise it, or store less", ErrFull,
		packs.ErrPlaceFull, human.Size(uint64(s.coldLimit())))
}

// whyFilesStay returns the end of the message about a full disk.
func (s *spaceLimiter) whyFilesStay() string {
	if status, _ := s.store.ColdStatus(); status.Doubt != nil || status.Failure != nil {
		return `; packs cannot move to storage.cold, and "underlay status" says why`
	}
	return ""
}

// whileUploading returns the context until whose end a put on a full disk waits for uploads.
// Readers, offers and removals of content do not wait.
func (s *Store) whileUploading(ctx context.Context) context.Context {
	if !s.HasCold() {
		return ctx
	}
	if o := optionsOf(ctx); o.caller.onlyReads() || o.whenFull >= failAtOnce {
		ended, end := context.WithCancel(ctx)
		end()
		return ended
	}
	return ctx
}
