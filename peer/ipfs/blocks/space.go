package blocks

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Limits bound the space of the blocks. A zero field means no limit.
type Limits struct {
	Max   int64   // bytes of all blocks
	Share float64 // share of the volume that may be in use by all files; 0.9 leaves a tenth free
	Cache int64   // bytes of cached blocks
	Cold  int64   // bytes of kept blocks, on the disk or in cold packs; only with a place
}

const (
	// minFree always stays free, because freeing space needs some space.
	minFree = 128 << 20
	// unsizedMax replaces a share of a volume that reports no size. It is kubo's default limit.
	unsizedMax = 10_000_000_000
	// maxOvershoot is how far a full store may grow through WithOvershoot writes.
	maxOvershoot = 16 << 20
	// measureEvery is the number of stored bytes between two measurements of the store.
	measureEvery = 16 << 20
	// measuredFor is how long a measurement of the volume admits blocks that clearly fit. It costs as
	// much as the put of a small block.
	measuredFor = 5 * time.Millisecond
)

const unsizedRemedy = "the volume reports no size, so the peer stores at most 10 GB; set " +
	"storage.max to a size"

// forVolume returns the limits that apply on a volume.
func (l Limits) forVolume(volume disk.Space) Limits {
	if volume.Unsized {
		l.Max, l.Share = cmp.Or(l.Max, unsizedMax), 0
	}
	return l
}

// headroom returns how many bytes of a volume stay free.
func (l Limits) headroom(volume disk.Space) int64 {
	if l.Share <= 0 || volume.Unsized {
		return minFree
	}
	return max(minFree, int64(float64(volume.Size)*(1-l.Share)))
}

// ErrFull reports that the store is full. It is a syscall.ENOSPC too.
var ErrFull error = fullError{}

type fullError struct{}

func (fullError) Error() string        { return "there is no room for more blocks" }
func (fullError) Is(target error) bool { return target == syscall.ENOSPC }

// spaceLimiter decides whether blocks may be stored, and removes cached ones to free space.
type spaceLimiter struct {
	dir      string
	packSize int64 // of a store with cold packs
	volume   *disk.Volume
	store    *packs.Store
	limit    atomic.Pointer[Limits]
	// placeLimit is the most kept bytes that the disk and the place take together; 0: unknown.
	placeLimit atomic.Int64

	mu            sync.Mutex // held while measuring and freeing space
	stats         packs.Stats
	admittedBytes int64      // bytes admitted since the measurement
	measured      disk.Space // of the volume, by deficit
	measuredAt    time.Time
	// ceiling is the size up to which WithOvershoot may fill the store; 0: no such write yet.
	ceiling int64

	refused atomic.Bool // kept blocks were refused, and free space has been low ever since
}

func newSpaceLimiter(o Options) *spaceLimiter {
	s := &spaceLimiter{dir: filepath.Join(o.Repo, Dir), volume: o.Volume, admittedBytes: measureEvery}
	s.limit.Store(&o.Limits)
	return s
}

// measure asks the file system for its space. A network volume hangs here, before any write.
func (s *spaceLimiter) measure() (disk.Space, error) {
	defer s.volume.Begin().End()
	return disk.Measure(s.dir)
}

// SetLimits changes the limits.
func (s *Store) SetLimits(l Limits) { s.space.limit.Store(&l) }

// The shares of free space at which removal of unreferenced blocks starts and stops. It stops above
// the disk alert thresholds, so that those alerts clear too.
const (
	lowFreeShare    = 0.05
	targetFreeShare = 0.25
)

// Shortage is the number of bytes of kept blocks that should be removed.
type Shortage struct {
	Least, Most int64 // Least is 0 or less if there is enough free space
	Full        bool  // there is no free space at all, or a write found none
}

// Shortage returns how many bytes should be freed.
func (s *Store) Shortage() (Shortage, error) {
	free, total, err := s.space.free()
	if err != nil {
		return Shortage{}, err
	}
	below := func(share float64) int64 { return int64(float64(total)*share) - free }
	if below(lowFreeShare) <= 0 {
		s.space.refused.Store(false)
	}
	return Shortage{below(lowFreeShare), below(targetFreeShare), free <= 0 || s.space.refused.Load()},
		nil
}

// FreeSpace returns how many bytes of kept blocks could be stored now.
func (s *Store) FreeSpace() (int64, error) {
	free, _, err := s.space.free()
	if err != nil {
		return 0, err
	}
	return max(free, 0), nil
}

// diskFree returns the disk's free space for kept blocks, which may be negative, and its total space.
func (s *spaceLimiter) diskFree() (free, total int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remeasure()
}

// remeasure is diskFree for a caller that holds mu.
func (s *spaceLimiter) remeasure() (free, total int64, err error) {
	s.stats = s.store.Stats()
	s.admittedBytes = 0
	missing, total, err := s.deficit(packs.Kept)
	if err != nil {
		return 0, 0, err
	}
	free = s.stats.Cached - missing
	return free, total, s.updatePlaceLimit(free)
}

// admit returns nil if there is free space for blocks of a class, ErrFull if not.
func (s *spaceLimiter) admit(class packs.Class, bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.admitHeld(class, bytes); err != nil {
		return err
	}
	s.admittedBytes += bytes
	if s.admittedBytes < measureEvery && time.Since(s.measuredAt) < measuredFor {
		if missing, _ := s.deficitOn(s.measured, class); missing <= 0 {
			s.ceiling = 0
			return nil
		}
	}
	exact := false // blocks may have been removed since the measurement
	for {
		missing, _, err := s.deficit(class)
		if err != nil || missing <= 0 && (exact || s.admittedBytes < measureEvery) {
			s.ceiling = 0
			return err
		}
		if exact {
			var freed int64
			if !s.store.CacheLocked() {
				if freed, err = s.store.Evict(context.Background(), missing); err != nil {
					return err
				}
			} else if class == packs.Kept && s.mayEvictLater(missing) {
				return nil
			}
			if freed == 0 {
				s.admittedBytes -= bytes
				if class == packs.Kept {
					s.refused.Store(true)
				}
				return fmt.Errorf("%w: %s", ErrFull, s.remedy(bytes)+s.whyFilesStay())
			}
		}
		s.stats = s.store.Stats()
		s.admittedBytes = bytes
		exact = true
	}
}

// mayEvictLater reports whether kept blocks may exceed the limits by so many bytes while the cache
// is locked. The first write after that evicts as many cached bytes.
func (s *spaceLimiter) mayEvictLater(missing int64) bool {
	volume, err := s.measure()
	return err == nil && missing <= s.stats.Cached && volume.Free-s.admittedBytes > minFree/4
}

// mayOvershoot reports whether a full store is still within maxOvershoot.
func (s *spaceLimiter) mayOvershoot() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	used := s.store.Stats().Used()
	s.ceiling = cmp.Or(s.ceiling, used+maxOvershoot)
	return used < s.ceiling
}

// remedy names the limit that leaves no space for more bytes, and how to get more.
func (s *spaceLimiter) remedy(bytes int64) string {
	volume, _ := s.measure() // the caller has just measured it
	switch l := s.limit.Load(); {
	case volume.Unsized && l.Max == 0:
		return unsizedRemedy
	case l.Max > 0 && s.stats.Used()+s.admittedBytes+bytes > l.Max:
		return fmt.Sprintf("storage.max is %s; raise it, or store less", human.Size(uint64(l.Max)))
	case l.Share > 0 && l.Share < 1:
		return fmt.Sprintf("the peer fills its disk to %.0f%% (storage.max) and leaves at least %s "+
			"free; enlarge the disk, delete other files on it, or store less", l.Share*100,
			human.Size(minFree))
	}
	return fmt.Sprintf("the peer leaves %s of its disk free; enlarge the disk, delete other files on "+
		"it, or store less", human.Size(minFree))
}

// deficit returns how many bytes must be freed for the admitted blocks, and the total space.
func (s *spaceLimiter) deficit(class packs.Class) (missing, total int64, err error) {
	volume, err := s.measure()
	if err != nil {
		return 0, 0, err
	}
	s.measured, s.measuredAt = volume, time.Now()
	missing, total = s.deficitOn(volume, class)
	return missing, total, nil
}

// deficitOn is deficit for a measurement of the volume.
func (s *spaceLimiter) deficitOn(volume disk.Space, class packs.Class) (missing, total int64) {
	l := s.limit.Load().forVolume(volume)
	total = volume.Size
	missing = l.headroom(volume) + s.admittedBytes - volume.Free
	if l.Max > 0 {
		missing = max(missing, s.stats.Used()+s.admittedBytes-l.Max)
		total = min(total, l.Max)
	}
	if class == packs.Cached && l.Cache > 0 {
		missing = max(missing, s.stats.Cached+s.admittedBytes-l.Cache)
	}
	return missing, total
}
