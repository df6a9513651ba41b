package cold

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

// This file measures the volume of a directory, and keeps a reserve on it. A deletion must write
// first: a token in every round, and the live blocks of packs that are half waste.

const (
	// The reserve is a twentieth of the volume, within these numbers of packs.
	reserveDivisor, minReservePacks, maxReservePacks = 20, 2, 256
	// No pack takes the last quarter of the reserve, the last tokenBytes, or the last tokenInodes.
	tokenDivisor, tokenBytes, tokenInodes = 4, 1 << 20, 64
)

// measurement describes the volume of a directory at one instant.
type measurement struct {
	disk.Space
	stores     int64 // in the directory; at least 1
	isDataDisk bool  // the peer's data directory is on the same volume
}

// volumeGauge has the last measurement of a store's volume. A failure keeps the earlier one.
type volumeGauge struct {
	measuring chan struct{} // has an element during a measurement, so that at most one hangs

	mu       sync.Mutex
	last     *measurement // nil: none has succeeded since the start
	reserved int64        // bytes of the running uploads
}

// Reserve has the numbers that decide how much of a volume stays free.
type Reserve struct {
	PackSize int64 // the length of a full pack
	// Retired is the size of the packs that wait for their deletion. Uploads may borrow as much from
	// the reserve, so that packs can be rewritten on a full volume.
	Retired int64
}

// usable returns how many bytes of packs a volume takes.
func (r Reserve) usable(volume disk.Space) int64 {
	if volume.Inodes > 0 && volume.FreeInodes < tokenInodes {
		return 0
	}
	whole := min(max(volume.Size/reserveDivisor, minReservePacks*r.PackSize),
		maxReservePacks*r.PackSize)
	return max(0, volume.Free-max(whole-r.Retired, whole/tokenDivisor, tokenBytes))
}

// Room describes the space for a store's further packs.
type Room struct {
	// Unknown says that the directory's volume has not been measured since the start.
	Unknown bool
	// Limited says that Bytes applies. It is false for a bucket, and for a volume without a size.
	Limited bool
	// Bytes is this store's equal share of the usable space, in whole packs.
	Bytes int64
	// OnDataDisk says that the peer's disk offers the same bytes.
	OnDataDisk bool
}

// Room returns the room as of the last measurement. It never waits for the place.
func (s *Store) Room(r Reserve) Room {
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	m := s.volume.last
	if m == nil || m.Unsized {
		return Room{Unknown: m == nil && s.place.IsDirectory()}
	}
	packs := r.usable(m.Space) / m.stores / r.PackSize
	return Room{Limited: true, Bytes: packs * r.PackSize, OnDataDisk: m.isDataDisk}
}

// ReserveUpload measures the volume, and sets bytes aside for an upload. The error is
// [folder.ErrFull] if they do not fit. Otherwise the caller calls release after the upload.
func (s *Store) ReserveUpload(ctx context.Context, bytes int64, r Reserve) (release func(),
	err error) {
	if err := s.Measure(ctx); err != nil {
		return nil, err
	}
	v := &s.volume
	v.mu.Lock()
	defer v.mu.Unlock()
	if m := v.last; m != nil && !m.Unsized && v.reserved+bytes > r.usable(m.Space) {
		return nil, fmt.Errorf("%w for packs in %s: its volume has %s free, and deletions need a "+
			"reserve of space and inodes; enlarge the volume, or delete other files on it",
			folder.ErrFull, s.place, human.Size(uint64(m.Free)))
	}
	v.reserved += bytes
	return func() {
		_ = s.Measure(ctx) // the next upload reports a failure
		v.mu.Lock()
		defer v.mu.Unlock()
		v.reserved -= bytes
	}, nil
}

// Measure measures the volume of a directory, within a deadline. For a bucket it does nothing.
func (s *Store) Measure(ctx context.Context) error {
	if !s.place.IsDirectory() {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	v := &s.volume
	err := syncs.Send(limited, v.measuring, struct{}{})
	if err == nil {
		_, err = await(limited, true, func() (struct{}, error) {
			defer func() { <-v.measuring }()
			return struct{}{}, s.measureNow()
		})
	}
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return s.place.explain(request{verb: "measure", name: s.id, timeout: shortTimeout}, err)
}

// measureNow may hang in the kernel.
func (s *Store) measureNow() error {
	o := s.place.opts
	file := o.Place
	if s.InUse() { // an empty mount point lacks the marker, and has the size of another volume
		file = filepath.Join(o.Place, s.path(markerName))
	}
	measure := disk.Measure
	if o.Measure != nil {
		measure = o.Measure
	}
	space, err := measure(file)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EOVERFLOW) ||
		err == nil && (space.Free < 0 || space.Free > space.Size) {
		space, err = disk.Space{Unsized: true}, nil
	}
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(o.Place)
	if err != nil {
		return err
	}
	m := &measurement{Space: space, stores: 1, isDataDisk: disk.SameFileSystem(file, s.dir)}
	for _, e := range entries {
		if e.Name() != s.id && isHex(e.Name(), idBytes) {
			m.stores++
		}
	}
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	s.volume.last = m
	return nil
}
