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
// That work belongs to Tier, see tier.go. The files cold*.go have the local store's side of it.
// This one has the options, cold_open.go the start, and cold_read.go the reads. The others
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

// Tier returns the cold tier, which is nil without a place.
func (s *Store) Tier() *Tier { return s.cold }

// HasCold reports whether the store has a place.
func (s *Store) HasCold() bool { return s.cold != nil }

// HasAbsent reports whether the place has lost packs whose blocks are not stored again yet.
func (s *Store) HasAbsent() bool { return s.cold.sum().absent > 0 }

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
