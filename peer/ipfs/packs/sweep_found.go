package packs

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// A place is billed by the byte and rarely fills up, so its garbage is removed on a schedule. The
// index has the schedule, and flags the garbage that the last such sweep has found. Neither needs
// memory, and both survive a restart.

// SweepSchedule is the state of the scheduled sweeps. It is zero in a new index.
type SweepSchedule struct {
	Round  uint64 // in which the last sweep began
	Before uint32 // the Garbage.Before of that sweep
	// RevivedBefore is a generation that began in RevivedRound, after removed blocks had come back. It
	// is 0 once they are removed again.
	RevivedBefore uint32
	RevivedRound  uint64
}

// SweepSchedule returns the stored schedule.
func (s *Store) SweepSchedule() (schedule SweepSchedule, err error) {
	err = s.read(func(db *database.DB) error {
		schedule = SweepSchedule{}
		return readRecordOf(db, []byte{keySchedule}, &schedule)
	})
	return schedule, err
}

// SaveSweepSchedule stores the schedule durably.
func (s *Store) SaveSweepSchedule(schedule SweepSchedule) error {
	value, err := binary.Append(nil, binary.BigEndian, schedule)
	if err != nil {
		return err
	}
	return s.read(func(db *database.DB) error {
		return db.Set([]byte{keySchedule}, value, pebble.Sync)
	})
}

// SweepFound removes the garbage among the kept blocks that its previous call has found too, unless
// it was used in between. It flags the other garbage for the next call. previous is the
// Garbage.Before of the previous call, or 0. It returns the number of removed bytes.
func (s *Store) SweepFound(ctx context.Context, g Garbage, previous uint32) (int64, error) {
	sweep := foundSweep{Garbage: g, previous: previous}
	var step []multihash.Multihash
	var removed int64
	apply := func() error {
		var bytes int64
		err := s.edit(func(b batch) (err error) {
			bytes, err = sweep.apply(b, step)
			return err
		})
		step, removed = step[:0], removed+bytes
		return err
	}
	err := s.eachEntry(ctx, func(hash multihash.Multihash, at location) error {
		if found, goes := sweep.judge(hash, at); found == at.found && !goes {
			return nil
		}
		if step = append(step, bytes.Clone(hash)); len(step) < stepBlocks {
			return nil
		}
		return apply()
	})
	if err == nil {
		err = apply()
	}
	return removed, err
}

// foundSweep is one call of SweepFound.
type foundSweep struct {
	Garbage
	previous uint32
}

// judge returns the new flag of an entry, and whether it is removed.
func (f foundSweep) judge(hash multihash.Multihash, at location) (found, goes bool) {
	found = at.class == Kept && !at.damaged && at.used < f.Before && !f.Spared(hash)
	return found, found && at.found && at.used < f.previous
}

// apply judges the current entries of different blocks, and returns the number of removed bytes.
func (f foundSweep) apply(b batch, hashes []multihash.Multihash) (removed int64, err error) {
	for _, hash := range hashes {
		at, err := lookUp(b.db, hash)
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err != nil {
			return 0, err
		}
		goes := false
		if at.found, goes = f.judge(hash, at); goes {
			removed += int64(at.length)
			err = b.forget(hash, at)
		} else {
			err = b.Set(blockKey(hash), at.encode(), nil)
		}
		if err != nil {
			return 0, err
		}
	}
	return removed, nil
}
