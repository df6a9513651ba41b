package packs

import (
	"bytes"
	"errors"
	"slices"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// The pins, the index and the packs are in separate folders. Each may come back older than the
// others, or from another peer. This file finds out at a start whether they belong together.

// Fingerprint identifies one state of the files that list the pins. It has the length of a
// packRecord, or earlier releases could not open the index. The zero value matches no state.
type Fingerprint [24]byte

// PinFiles ties a store to the files that list its pins. Without it, every start counts as a loss.
type PinFiles struct {
	AtOpen  Fingerprint        // of the files as the previous process has left them
	AtClose func() Fingerprint // called by Close, when the files no longer change
}

// checkedPack is the number of no pack. If all pins are whole, Close stores their Fingerprint as
// its record. Every release removes that record when it opens the store, and release 0.6 stores
// zeros.
const checkedPack = 0

// markWhole records in b that all pins are whole, if they are.
func (s *Store) markWhole(b database.Batch) error {
	whole := s.losses.whole.Load()
	if whole == nil || *whole != s.losses.now() || s.opts.PinFiles.AtClose == nil {
		return nil
	}
	pins := s.opts.PinFiles.AtClose()
	return b.Set(packKey(checkedPack), pins[:], nil)
}

// isMarkedWhole reports whether markWhole has run for the pins of this start. An unreadable mark
// counts as none.
func (s *Store) isMarkedWhole(db *database.DB) bool {
	pins := s.opts.PinFiles.AtOpen
	mark, _, err := getValue(db, packKey(checkedPack), len(pins))
	return err == nil && pins != Fingerprint{} && bytes.Equal(mark, pins[:])
}

// sampledBlocks is the number of index entries that isForeign compares.
const sampledBlocks = 64

var errSampled = errors.New("the sample is complete")

// isForeign reports whether an index describes other packs than the store's. Lookups read no
// leaves, so they would not notice. The first entries are a random sample, because their keys are
// hashes.
func (s *Store) isForeign(db *database.DB) (bool, error) {
	sample, sampled := make(map[uint32][]packEntry), 0
	err := eachLocation(db, func(hash multihash.Multihash, at location) error {
		if _, exists := s.recordOf(at.pack); exists && !at.damaged {
			sample[at.pack] = append(sample[at.pack], packEntry{slices.Clone(hash), at})
		}
		if sampled++; sampled == sampledBlocks {
			return errSampled
		}
		return nil
	})
	if err != nil && !errors.Is(err, errSampled) {
		return false, err
	}
	for number, entries := range sample {
		var listed []packEntry
		var covers int64
		if p := s.packs[number]; p != nil {
			listed, covers = s.readList(p)
		} else {
			listed, covers, _ = s.cold.readList(number) // a damaged list covers nothing
		}
		for _, e := range entries {
			same := func(l packEntry) bool {
				return l.at.offset == e.at.offset && bytes.Equal(l.hash, e.hash)
			}
			if e.at.end() <= covers && !slices.ContainsFunc(listed, same) {
				return true, nil
			}
		}
	}
	return false, nil
}
