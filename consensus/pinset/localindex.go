package pinset

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Each peer builds its own local indexes. They are not in snapshots, because release 0.1 does not
// know them. Their keys have no values:
//
//	'd', time of the last change, CID    for each pin
//	'e', first expiry, CID               for each pin with a claim that expires
//	'o', owner, key                      for each key that a claim alone would have in the index of
//	                                     dates and those of index.go, if its pin has several claims
//
// Times are seconds since 1970 in 8 bytes, big endian.
const timeBytes = 8

func timeKey(space byte, t time.Time) []byte {
	return binary.BigEndian.AppendUint64([]byte{space}, uint64(max(0, t.Unix())))
}

// allKeys returns the sorted keys of a pin in all indexes.
func allKeys(p clusterapi.Pin, claims []Claim) [][]byte {
	keys := slices.Concat(timeKeys(p, claims), indexKeys(p), claimKeys(claims), ownerKeys(p, claims))
	slices.SortFunc(keys, bytes.Compare)
	return keys
}

// timeKeys returns the keys of a pin in the date and expiry indexes.
func timeKeys(p clusterapi.Pin, claims []Claim) [][]byte {
	if end := expiryKey(p, claims); end != nil {
		return [][]byte{dateKey(p), end}
	}
	return [][]byte{dateKey(p)}
}

func dateKey(p clusterapi.Pin) []byte {
	return append(timeKey(keyDate, p.Timestamp), p.Cid.KeyString()...)
}

// expiryKey returns a pin's key in the expiry index, or nil if none of its claims expires.
func expiryKey(p clusterapi.Pin, claims []Claim) []byte {
	// A shard of a sharded pin has no expiry key, because it expires with that pin.
	if p.Type != clusterapi.DataType && p.Type != clusterapi.MetaType {
		return nil
	}
	first := p.ExpireAt
	for _, c := range claims {
		if end := c.Pin.ExpireAt; !end.IsZero() && (first.IsZero() || end.Before(first)) {
			first = end
		}
	}
	if first.IsZero() {
		return nil
	}
	return append(timeKey(keyExpiry, first), p.Cid.KeyString()...)
}

func claimKeys(claims []Claim) (keys [][]byte) {
	if len(claims) < 2 {
		return nil // a pin's only claim needs no index keys besides those of the pin
	}
	for _, c := range claims {
		for _, key := range append(indexKeys(c.Pin), dateKey(c.Pin)) {
			keys = append(keys, append(claimKeyPrefix(c.Owner), key...))
		}
	}
	return keys
}

// claimKeyPrefix returns the prefix of an owner's keys in the index of claims.
func claimKeyPrefix(owner string) []byte { return appendTerm([]byte{keyClaim}, owner) }

// ExpiredPins returns the CIDs of the first limit pins on which a claim has expired by now.
func (s *Store) ExpiredPins(ctx context.Context, now time.Time,
	limit int) ([]clusterapi.Cid, error) {
	until := timeKey(keyExpiry, now)
	return s.firstCids(ctx, between([]byte{keyExpiry}, until), len(until), limit)
}

// isLocal reports whether a key belongs to the local indexes or the events, which each peer builds
// itself. Such keys are not in snapshots.
func isLocal(key []byte) bool {
	return bytes.IndexByte([]byte{keyDate, keyExpiry, keyEvent, keyClaim}, key[0]) >= 0 ||
		string(key) == metaLocal || string(key) == metaFloor
}

// longEvents is a bit that is set in the log index stored under metaLocal. Releases before 0.3
// cannot read events with a Source. The bit makes those releases treat metaLocal as outdated, so
// they discard the stored events.
const longEvents = 1 << 63

// indexBatch is how many bytes of the indexes are written per batch.
const indexBatch = 4 << 20

// buildIndexes rebuilds the local indexes after a restore, and after a release before 0.3 has
// written to the state. Events may then be missing too, so the history restarts. It also starts the
// build of the background indexes.
func (s *Store) buildIndexes() error {
	whole, err := s.number(metaLocal)
	if err != nil {
		return err
	}
	applied, err := s.number(metaApplied)
	if err != nil {
		return err
	}
	if whole&^longEvents != applied {
		err = s.rebuildIndexes(applied)
	}
	if err == nil {
		err = s.startBuild(applied)
	}
	if err != nil {
		return fmt.Errorf("build the local indexes of pins: %w", err)
	}
	return nil
}

// rebuildIndexes replaces the local indexes, and marks them as complete up to the applied entry.
func (s *Store) rebuildIndexes(applied uint64) error {
	for _, space := range []byte{keyDate, keyExpiry, keyEvent, keyClaim} {
		if err := s.db.DeleteRange([]byte{space}, []byte{space + 1}, pebble.NoSync); err != nil {
			return err
		}
	}
	floor := binary.BigEndian.AppendUint64(nil, applied)
	if err := s.db.Set([]byte(metaFloor), floor, pebble.NoSync); err != nil {
		return err
	}
	if err := s.indexAll(); err != nil {
		return err
	}
	complete := binary.BigEndian.AppendUint64(nil, applied|longEvents)
	return s.db.Set([]byte(metaLocal), complete, pebble.NoSync)
}

// indexAll adds every pin to the local indexes.
func (s *Store) indexAll() (err error) {
	batch := s.db.NewBatch()
	defer func() { err = errors.Join(err, batch.Close()) }()
	err = s.walk(keysOf(keyPin), func(it *pebble.Iterator) (bool, error) {
		e, err := decodeStoredEntry(it.Value())
		if err != nil {
			return false, err
		}
		for _, key := range append(timeKeys(e.Pin, e.Claims), claimKeys(e.Claims)...) {
			if err := batch.Set(key, nil, nil); err != nil {
				return false, err
			}
		}
		if batch.Len() > indexBatch {
			if err := batch.Commit(pebble.NoSync); err != nil {
				return false, err
			}
			batch.Reset()
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	return batch.Commit(pebble.NoSync)
}
