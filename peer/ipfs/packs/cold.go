package packs

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/underlay/underlay/peer/ipfs/cold"
)

// A full pack of kept blocks is uploaded to a place, and is cold once its local file has gone. The
// index keeps its entries, and Store.packs forgets it.
//
// That work belongs to coldTier, see tier.go. The files cold*.go have the local store's side of it.
// This one has the exported methods, cold_open.go the start, and cold_read.go the reads. The others
// implement localStore: cold_local.go keeps the records, cold_upload.go reads full packs, and
// cold_move.go brings blocks back to the disk. cold_damage.go marks and rescues damaged blocks.

// RetiredRounds is the number of hourly rounds for which the place keeps an empty pack. That is
// eight days, because snapshots of disks last seven.
const RetiredRounds = 192

var (
	// ErrCannotRead reports that the place has failed, or is in doubt. It says nothing about a block.
	// It is an ErrUnreachable too.
	ErrCannotRead error = cannotReadError{}
	// ErrCold refuses a read that would need the place.
	ErrCold = errors.New("the block is in a cold pack")
	// ErrPlaceFull is the part of an error of Options.Admit that tells a write not to wait for
	// uploads.
	ErrPlaceFull = errors.New("the cold place is full")
)

type cannotReadError struct{}

func (cannotReadError) Error() string        { return "cannot read from the cold place" }
func (cannotReadError) Is(target error) bool { return target == ErrUnreachable }
func (cannotReadError) HTTPStatus() int      { return http.StatusServiceUnavailable }

// ColdOptions configure the cold packs of a store.
type ColdOptions struct {
	Place *cold.Place
	// Round is the time between two listings; 0: an hour. All other periods follow it.
	Round time.Duration
	// PackSize is the length of a full pack; 0: MaxPackSize.
	PackSize int64
	// DiskFree returns how many more bytes of kept blocks the disk takes.
	DiskFree func() (int64, error)
}

// HasCold reports whether the store has a place.
func (s *Store) HasCold() bool { return s.cold != nil }

// HasAbsent reports whether the place has lost packs whose blocks are not stored again yet.
func (s *Store) HasAbsent() bool { return s.cold.sum().absent > 0 }

// UsesPlace reports whether the store has ever written to its place.
func (s *Store) UsesPlace() bool { return s.cold != nil && s.cold.usesPlace() }

// Draining reports whether local files go when their space is needed, so that the disk does not
// bound the kept blocks.
func (s *Store) Draining() bool { return s.cold != nil && s.cold.draining() }

// PlaceFails reports whether the place cannot be read, or takes no packs. If the failure is
// lasting, all peers that share its cause have probed their places since it began.
func (s *Store) PlaceFails() (fails, lasting bool) {
	if s.cold == nil {
		return false, false
	}
	h := s.cold.currentHealth()
	return h.fails(), h.fails() && time.Since(h.failingSince) >= s.cold.probeEvery()
}

// ColdStatus returns the status of the cold packs, or false without a place. It sends no request.
func (s *Store) ColdStatus() (ColdStatus, bool) {
	if s.cold == nil {
		return ColdStatus{}, false
	}
	return s.cold.status(), true
}

// ServeCold uploads packs and looks after the place, until ctx ends. Without a place it returns at
// once.
func (s *Store) ServeCold(ctx context.Context, hooks ColdHooks) {
	if s.cold != nil {
		s.cold.serve(ctx, hooks)
	}
}

// ListCold compares the packs in the place with those that the disk knows. It marks the missing
// ones as absent, and takes in the unknown ones. Without a place it does nothing.
func (s *Store) ListCold(ctx context.Context) error {
	if s.cold == nil {
		return nil
	}
	if err := s.cold.list(ctx); err != nil {
		return cannotRead(ctx, err)
	}
	return nil
}

// VerifyCold adds to Verify what only a place has: it lists the packs, tries damaged blocks again,
// and reads all objects of a bucket, also those of local packs. It calls report after each pack.
func (s *Store) VerifyCold(ctx context.Context, report func(Progress)) error {
	if err := s.ListCold(ctx); err != nil || s.cold == nil {
		return err
	}
	return s.cold.verify(ctx, report)
}
