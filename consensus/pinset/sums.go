package pinset

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/database"
)

// Each peer derives running sums from the values that it applies. The sums are not part of the log,
// so they include the writes of members whose release has no sums, and writers never conflict on
// them.
//
// The sums are stored within the local index of claims (see localindex.go), under an owner name
// that never occurs. Releases before 0.4 thus treat the sums as local, and leave them out of
// snapshots.
const (
	// prefixSums, followed by a space.GroupOf name, is the key of that group's space.Sum. A sum is
	// stored as three numbers of 8 bytes, big endian.
	prefixSums = "o\x00\x01"
	endOfSums  = "o\x00\x02"
	// keySummed holds the log index up to which the sums are complete. It is absent in a new state.
	keySummed = endOfSums
	sumBytes  = 3 * 8
)

func encodeSum(t space.Sum) (b []byte) {
	for _, n := range []int64{t.Values, t.Bytes, t.Unreadable} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func decodeSum(group string, b []byte) (space.Sum, error) {
	if b == nil {
		return space.Sum{}, nil
	}
	if len(b) != sumBytes {
		return space.Sum{}, fmt.Errorf("%w: the sum of %s has %d bytes", ErrCorrupt, group, len(b))
	}
	number := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	return space.Sum{Values: number(0), Bytes: number(1), Unreadable: number(2)}, nil
}

// Sums returns the running sums of the groups of values that begin with prefix, from a
// consistent view. It leaves out empty ones. See [space.GroupOf].
func (s *Store) Sums(prefix string) (map[string]space.Sum, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	s.restoreMu.RLock()
	defer s.restoreMu.RUnlock()
	sums := make(map[string]space.Sum)
	bounds := between([]byte(prefixSums+prefix), []byte(prefixSums+prefix+"\xff"))
	err := s.walk(bounds, func(it *pebble.Iterator) (more bool, err error) {
		group := string(it.Key()[len(prefixSums):])
		sums[group], err = decodeSum(group, it.Value())
		return true, err
	})
	if err != nil {
		return nil, err
	}
	return sums, nil
}

// sumOfStored returns the amount that a stored value adds to its group's sums. The value may be
// nil.
func sumOfStored(stored []byte) (space.Sum, error) {
	if stored == nil {
		return space.Sum{}, nil
	}
	_, data, err := splitStored(stored)
	if err != nil {
		return space.Sum{}, err
	}
	return space.SumOf(data), nil
}

// sumChanges are amounts to add to the sums, by group.
type sumChanges map[string]space.Sum

// note records that the stored value of a key has changed.
func (c sumChanges) note(key string, before, after []byte) error {
	group, ok := space.GroupOf(key)
	if !ok {
		return nil
	}
	removed, err := sumOfStored(before)
	if err != nil {
		return err
	}
	added, err := sumOfStored(after)
	if err != nil {
		return err
	}
	c[group] = c[group].Plus(added).Minus(removed)
	return nil
}

// updateSums updates the sums for the values that a batch of entries has changed.
func (a *batchApplier) updateSums(keys []string) error {
	changes := make(sumChanges)
	for _, key := range keys {
		s := a.slots[string(valueKey(key))]
		if err := changes.note(key, s.before, s.value); err != nil {
			return err
		}
	}
	return a.writeSums(a.batch, changes, a.index)
}

// writeSums adds changes to the stored sums, and marks the sums as complete up to a log index.
func (s *Store) writeSums(batch database.Batch, changes sumChanges, index uint64) error {
	for group, change := range changes {
		if err := s.addToSum(batch, group, change); err != nil {
			return err
		}
	}
	return batch.Set([]byte(keySummed), binary.BigEndian.AppendUint64(nil, index), nil)
}

func (s *Store) addToSum(batch database.Batch, group string, change space.Sum) error {
	key := []byte(prefixSums + group)
	stored, err := s.value(key)
	if err != nil {
		return err
	}
	sum, err := decodeSum(group, stored)
	if err != nil {
		return err
	}
	sum = sum.Plus(change)
	if sum == (space.Sum{}) {
		return batch.Delete(key, nil)
	}
	return batch.Set(key, encodeSum(sum), nil)
}

// buildSums counts all values again after a restore, and after a release before 0.4 has written to
// the state.
func (s *Store) buildSums() error {
	complete, err := s.number(keySummed)
	if err != nil {
		return err
	}
	applied, err := s.number(metaApplied)
	if err != nil {
		return err
	}
	if complete == applied {
		return nil
	}
	if err := s.rebuildSums(applied); err != nil {
		return fmt.Errorf("build the sums of values: %w", err)
	}
	return nil
}

func (s *Store) rebuildSums(applied uint64) (err error) {
	all, err := s.countValues()
	if err != nil {
		return err
	}
	err = s.db.DeleteRange([]byte(prefixSums), []byte(endOfSums), pebble.NoSync)
	if err != nil {
		return err
	}
	batch := s.db.NewBatch()
	defer func() { err = errors.Join(err, batch.Close()) }()
	if err := s.writeSums(batch, all, applied); err != nil {
		return err
	}
	return batch.Commit(pebble.NoSync)
}

// countValues computes all sums from the stored values.
func (s *Store) countValues() (sumChanges, error) {
	all := make(sumChanges)
	for _, kind := range space.All() {
		if !kind.Summed {
			continue
		}
		bounds := between(valueKey(kind.Name+"/"), valueKey(kind.Name+"/\xff"))
		err := s.walk(bounds, func(it *pebble.Iterator) (bool, error) {
			return true, all.note(string(it.Key()[1:]), nil, it.Value())
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
