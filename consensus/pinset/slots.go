package pinset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/space"
)

// slot is one key that a batch of entries reads or changes.
type slot struct {
	key    []byte
	before []byte // the value in the store, nil if there is none
	version
}

// version is the content of a slot after some operations of the batch.
type version struct {
	value    []byte // nil if the key is absent
	revision uint64 // set only for the key of a pin or a Value
	index    [][]byte
	pin      *clusterapi.Pin // the decoded pin, if an operation of the batch has stored it
	touched  bool            // an operation of the batch has changed the slot
}

type undo struct {
	slot   *slot
	before version
}

// slot returns the slot of a key. The first call reads it from the store.
func (a *batchApplier) slot(key []byte) (*slot, error) {
	if s := a.slots[string(key)]; s != nil {
		return s, nil
	}
	v, err := a.value(key)
	if err != nil {
		return nil, err
	}
	s := &slot{key: key, before: v, version: version{value: v}}
	if v != nil && (key[0] == keyPin || key[0] == keyValue) {
		s.revision, _, err = splitStored(v)
		if err != nil {
			return nil, err
		}
	}
	a.slots[string(key)] = s
	return s, nil
}

// change replaces the content of a slot.
func (a *batchApplier) change(s *slot, v version) {
	a.undo = append(a.undo, undo{slot: s, before: s.version})
	s.version = v
}

// commit makes the entries visible. It does not sync the state, because after a crash raft replays
// its log, which is synced.
func (a *batchApplier) commit() error {
	if a.index == a.Applied() {
		return nil
	}
	a.indexMu.Lock()
	defer a.indexMu.Unlock()
	count := a.count
	var cids []clusterapi.Cid
	var values []string
	for _, s := range a.slots {
		if !s.touched {
			continue
		}
		switch s.key[0] {
		case keyValue:
			// The reserved key ByKey only annotates events, so watches, sums and spaces ignore it.
			if key := string(s.key[1:]); key != ByKey {
				values = append(values, key)
			}
		case keyMember, keyAccount, keyCharge, keyUnsettled:
		default:
			c, err := clusterapi.CastCid(s.key[1:])
			if err != nil {
				return fmt.Errorf("%w: pin key %x: %w", ErrCorrupt, s.key, err)
			}
			cids = append(cids, c)
			if err := a.writeIndexes(s); err != nil {
				return err
			}
			count += present(s.value) - present(s.before)
		}
		if err := a.writeValue(s); err != nil {
			return err
		}
	}
	for key, n := range map[string]uint64{metaApplied: a.index, metaCount: count,
		metaLocal: a.index | longEvents} {
		if err := a.batch.Set([]byte(key), binary.BigEndian.AppendUint64(nil, n), nil); err != nil {
			return err
		}
	}
	if err := errors.Join(a.updateSums(values), a.updateBackground(cids, values)); err != nil {
		return err
	}
	if err := a.storeEvents(a.events); err != nil {
		return err
	}
	if err := a.totals.commit(a.batch, a.index, a.totalsDelta); err != nil {
		return err
	}
	if slices.ContainsFunc(values, func(key string) bool { return space.Of(key).Replayed }) {
		if err := a.makeDurable(entryID{a.index, a.term}); err != nil {
			return err
		}
	}
	a.count = count
	// setApplied comes last, so that callers waiting for the applied index see these changes.
	a.dirty.add(cids)
	a.watches.changed(values)
	a.spaces.changed(a.index, values)
	a.setApplied(a.index)
	return nil
}

// present returns 1 if a stored record exists, and 0 if it is nil.
func present(v []byte) uint64 {
	if v == nil {
		return 0
	}
	return 1
}

func (a *batchApplier) writeValue(s *slot) error {
	switch {
	case s.value != nil:
		return a.batch.Set(s.key, s.value, nil)
	case s.before != nil:
		return a.batch.Delete(s.key, nil)
	default:
		return nil
	}
}

// writeIndexes updates the index keys of a changed pin, and records the change for the Totals.
func (a *batchApplier) writeIndexes(s *slot) error {
	var old [][]byte
	if s.before != nil {
		e, err := decodeStoredEntry(s.before)
		if err != nil {
			return err
		}
		old = allKeys(e.Pin, e.Claims)
		a.totalsDelta.add(e.Pin, -1)
	}
	if s.pin != nil {
		a.totalsDelta.add(*s.pin, 1)
	}
	return a.replaceKeys(old, s.index)
}

// replaceKeys replaces the index keys of a record. Both lists are sorted.
func (a *batchApplier) replaceKeys(before, after [][]byte) error {
	added, removed := difference(after, before)
	for _, k := range added {
		if err := a.batch.Set(k, nil, nil); err != nil {
			return err
		}
	}
	for _, k := range removed {
		if err := a.batch.Delete(k, nil); err != nil {
			return err
		}
	}
	return nil
}

// difference returns the keys only in a and those only in b. Both are sorted.
func difference(a, b [][]byte) (onlyA, onlyB [][]byte) {
	for len(a) > 0 && len(b) > 0 {
		switch bytes.Compare(a[0], b[0]) {
		case -1:
			onlyA = append(onlyA, a[0])
			a = a[1:]
		case 1:
			onlyB = append(onlyB, b[0])
			b = b[1:]
		default:
			a, b = a[1:], b[1:]
		}
	}
	return append(onlyA, a...), append(onlyB, b...)
}
