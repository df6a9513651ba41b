package blocks

import (
	"cmp"
	"context"
	"math"

	"github.com/underlay/underlay/internal/disk"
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

// DiskSpace returns the bytes on the disk without the cache, and the size to which they may grow.
func (s *Store) DiskSpace() (used, most int64, err error) {
	free, _, err := s.space.diskFree()
	s.space.mu.Lock()
	defer s.space.mu.Unlock()
	used = s.space.stats.Used() - s.space.stats.Cached
	return used, max(0, used+free), err
}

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
	limit, _ := s.coldLimit()
	draining := s.store.Tier().Draining() && free+stats.Kept-stats.Staying >= drainingPacks*s.packSize
	if left := limit - stats.Held(); draining || left < free {
		return left, limit, nil
	}
	return free, total, nil
}

// whyFilesStay returns the end of the message about a full disk.
func (s *spaceLimiter) whyFilesStay() string {
	if status := s.store.Tier().Status(); status.Doubt != nil || status.Failure != nil {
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
