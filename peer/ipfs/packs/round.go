package packs

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/database"
)

// This file spreads the verification of all packs over a period, across restarts.

// verifyRound is one pass over the packs that existed at its beginning. Later packs wait for the
// next round, because a round that included them would never end on a busy peer. The index stores
// the fields in this order.
type verifyRound struct {
	Began, Stepped int64  // the beginning and the latest step, in milliseconds since 1970
	Checked, Last  uint32 // the numbers of the latest checked pack, and of the round's last pack
	Skipped        bool   // a pack was unreadable
}

// remaining returns the packs of all that the round has yet to check.
func (r verifyRound) remaining(all []sizedPack) []sizedPack {
	return slices.DeleteFunc(slices.Clone(all), func(p sizedPack) bool {
		return p.number <= r.Checked || p.number > r.Last
	})
}

// pause returns the time until the next step is due. The remaining packs and the beginning of the
// next round share the rest of the period, so a round catches up after a delay. No step takes more
// than its share among all packs, so the new packs of a growing store get their turn sooner.
func (r verifyRound) pause(period time.Duration, remaining, all int) time.Duration {
	stepped, end := time.UnixMilli(r.Stepped), time.UnixMilli(r.Began).Add(period)
	if time.UnixMilli(max(r.Began, r.Stepped)).After(time.Now()) { // the clock was wrong
		return 0
	}
	step := min(end.Sub(stepped)/time.Duration(remaining+1), period/time.Duration(all))
	return time.Until(stepped.Add(step))
}

// VerifyNext checks the next pack if it is due, so that a round takes the given period. It returns
// the pause until the next call. An unreadable pack is an error, and does not hold up the others.
func (s *Store) VerifyNext(ctx context.Context, period time.Duration,
	throttle Throttle) (pause time.Duration, err error) {
	all := s.allPacks()
	if len(all) == 0 {
		return period, nil
	}
	var round verifyRound
	if err := s.readRecord(keyRound, &round); err != nil {
		return 0, err
	}
	left := round.remaining(all)
	if len(left) == 0 && round.Checked < round.Last { // the round's last packs were removed
		return 0, s.saveRound(round, nil)
	}
	if pause := round.pause(period, len(left), len(all)); pause > 0 {
		return pause, nil
	}
	if len(left) == 0 {
		round, left = verifyRound{Began: time.Now().UnixMilli(), Last: all[len(all)-1].number}, all
		if err := s.verifyIndex(ctx); err != nil {
			return 0, err
		}
	}
	round.Checked, round.Stepped = left[0].number, time.Now().UnixMilli()
	err = s.verifyPack(ctx, left[0].pack, throttle)
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	round.Skipped = round.Skipped || err != nil
	return 0, errors.Join(err, s.saveRound(round, left[1:]))
}

// saveRound stores the progress of a round, and ends the round if no pack is left.
func (s *Store) saveRound(round verifyRound, left []sizedPack) error {
	if len(left) == 0 {
		round.Checked = round.Last
	}
	if err := s.writeRecord(keyRound, round); err != nil || len(left) > 0 || round.Skipped {
		return err
	}
	return s.noteVerified()
}

// noteVerified records that a check of all packs has just ended.
func (s *Store) noteVerified() error {
	now := time.Now().Unix()
	s.verified.Store(now)
	return s.writeRecord(keyVerified, now)
}

// loadVerified reads the time that noteVerified has recorded before this start. An empty store
// counts as checked.
func (s *Store) loadVerified() error {
	if len(s.packs) == 0 {
		return s.noteVerified()
	}
	var seconds int64
	err := s.readRecord(keyVerified, &seconds)
	s.verified.Store(seconds)
	return err
}

// Verified returns when the last whole round or call of Verify ended, or the zero time.
func (s *Store) Verified() time.Time {
	if seconds := s.verified.Load(); seconds != 0 {
		return time.Unix(seconds, 0).UTC()
	}
	return time.Time{}
}

// readRecord reads a value of a fixed size from the index. An absent one is zero.
func (s *Store) readRecord(key byte, into any) error {
	return s.read(func(db *database.DB) error { return readRecordOf(db, []byte{key}, into) })
}

func readRecordOf(db *database.DB, key []byte, into any) error {
	value, _, err := getValue(db, key, binary.Size(into))
	if err == nil {
		_, err = binary.Decode(value, binary.BigEndian, into)
	}
	return err
}

func (s *Store) writeRecord(key byte, record any) error {
	value, err := binary.Append(nil, binary.BigEndian, record)
	if err != nil {
		return err
	}
	return s.read(func(db *database.DB) error { return db.Set([]byte{key}, value, pebble.NoSync) })
}
