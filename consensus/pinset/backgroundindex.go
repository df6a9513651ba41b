package pinset

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
)

// The background indexes are the local indexes of ownerindex.go, requestindex.go and
// metadataindex.go. Every commit maintains them. After a restore, and after an earlier release has
// written to the state, a goroutine builds them again in small steps. Until it has finished,
// readers do without them.
//
// Like the sums, they are stored within the local index of claims, under an owner name that never
// occurs. Earlier releases thus leave them out of snapshots.
const (
	// keyBuilt is the buildMark of the request index and the owner index.
	keyBuilt       = "o\x00\x03"
	prefixRequests = "o\x00\x04"
	prefixOwners   = "o\x00\x05"
	// keyMetadataBuilt is the buildMark of the metadata index. Release 0.8 advances keyBuilt, but does
	// not maintain that index.
	keyMetadataBuilt = "o\x00\x06"
	prefixMetadata   = "o\x00\x07"
	endOfBackground  = "o\x00\x08"
)

const (
	// A step of the build delays commits. It ends after reading stepReads records, or after indexing
	// stepWrites records or metadata keys.
	stepReads  = 8192
	stepWrites = 256
	// buildRetry is the pause after a failed step.
	buildRetry = time.Minute
)

// indexBuild is the build of the indexes that share a mark.
type indexBuild struct {
	markKey, endKey string                 // the keys of the indexes are between these
	addRecords      func(*indexStep) error // indexes the records of a step
	unbuilt         []byte                 // buildMark.next, as stored; spares a commit a read
}

func newIndexBuilds() []*indexBuild {
	return []*indexBuild{
		{markKey: keyBuilt, endKey: keyMetadataBuilt, addRecords: (*indexStep).addPinsAndRequests},
		{markKey: keyMetadataBuilt, endKey: endOfBackground, addRecords: (*indexStep).addMetadata},
	}
}

// buildMark has the log index up to which indexes are maintained, in 8 bytes, big endian. While
// their build is unfinished, the next key that it must read follows.
type buildMark struct {
	applied uint64
	next    []byte // empty if the indexes are complete
}

func (m buildMark) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, m.applied), m.next...)
}

// readBuildMark returns the stored mark. found is false if there is none.
func (s *Store) readBuildMark(b *indexBuild) (m buildMark, found bool, err error) {
	stored, err := s.value([]byte(b.markKey))
	if err != nil || len(stored) < 8 {
		return m, false, err
	}
	return buildMark{bigEndian(stored[:8]), stored[8:]}, true, nil
}

// isBuilt reports whether the indexes of a mark are complete in the state that an iterator sees. It
// changes the iterator's bounds.
func isBuilt(it *pebble.Iterator, markKey string) (bool, error) {
	it.SetBounds([]byte(markKey), []byte(markKey+"\x00"))
	return it.First() && len(it.Value()) == 8, it.Error()
}

// updateBackground updates the indexes of requests for the changed pins and values of a batch, and
// advances the marks. The keys of the owner index are among those of allKeys.
func (a *batchApplier) updateBackground(cids []clusterapi.Cid, values []string) error {
	if err := errors.Join(a.updateRequests(cids, values), a.updateMetadata(values)); err != nil {
		return fmt.Errorf("update the index of requests: %w", err)
	}
	for _, b := range a.builds {
		mark := buildMark{a.index, b.unbuilt}
		if err := a.batch.Set([]byte(b.markKey), mark.encode(), nil); err != nil {
			return err
		}
	}
	return nil
}

// startBuild discards background indexes that have missed a log entry, and starts or resumes their
// build. The indexes of a small state are complete when it returns.
func (s *Store) startBuild(applied uint64) error {
	for _, b := range s.builds {
		mark, found, err := s.readBuildMark(b)
		if err == nil && (!found || mark.applied != applied) {
			err = s.discardIndexes(b, applied)
		}
		if err != nil {
			return err
		}
	}
	if err := s.loadBuilds(); err != nil {
		return err
	}
	if done, err := s.stepBuilds(); err != nil || done {
		return err
	}
	s.builders.Go(s.build)
	return nil
}

func (s *Store) discardIndexes(b *indexBuild, applied uint64) error {
	if err := s.db.DeleteRange([]byte(b.markKey), []byte(b.endKey), pebble.NoSync); err != nil {
		return err
	}
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	b.unbuilt = []byte{keyPin}
	return s.db.Set([]byte(b.markKey), buildMark{applied, b.unbuilt}.encode(), pebble.NoSync)
}

// loadBuilds reads the parts of the background indexes that commits need.
func (s *Store) loadBuilds() error {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	for _, b := range s.builds {
		mark, _, err := s.readBuildMark(b)
		if err != nil {
			return err
		}
		b.unbuilt = mark.next
	}
	s.indexedRequests = false
	return s.walk(between([]byte(prefixRequests), []byte(prefixOwners)),
		func(*pebble.Iterator) (bool, error) {
			s.indexedRequests = true
			return false, nil
		})
}

// build runs steps until the indexes are complete or the store stops. The store stays open until it
// has returned.
func (s *Store) build() {
	for s.interrupted(context.Background()) == nil {
		s.restoreMu.RLock()
		done, err := s.stepBuilds()
		s.restoreMu.RUnlock()
		if done {
			return
		}
		if err != nil {
			s.logger.Warn("cannot build the indexes for the lists of accounts; retrying", "error", err)
			syncs.Await(context.Background(), s.closing, buildRetry)
		}
	}
}

// stepBuilds runs a step of each unfinished build, and reports whether all indexes are complete.
func (s *Store) stepBuilds() (bool, error) {
	complete := true
	for _, b := range s.builds {
		done, err := s.buildStep(b)
		if err != nil {
			return false, err
		}
		complete = complete && done
	}
	return complete, nil
}

// buildStep indexes the next records, and reports whether the build is finished.
func (s *Store) buildStep(b *indexBuild) (done bool, err error) {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	mark, _, err := s.readBuildMark(b)
	if err != nil || len(mark.next) == 0 {
		return err == nil, err
	}
	step := indexStep{requests: newRequestIndexer(s, s.db.NewBatch(), s.value), from: mark.next}
	batch := step.requests.batch
	defer func() { err = errors.Join(err, batch.Close()) }()
	if err := b.addRecords(&step); err != nil {
		return false, err
	}
	mark.next = step.next
	err = errors.Join(step.requests.writeCounts(), batch.Set([]byte(b.markKey), mark.encode(), nil))
	if err == nil {
		err = batch.Commit(pebble.NoSync)
	}
	if err != nil {
		return false, err
	}
	b.unbuilt = step.next
	return step.next == nil, nil
}

// indexStep is one step of the build.
type indexStep struct {
	requests      *requestIndexer
	from          []byte // the first key of this step
	next          []byte // the first key of the next step; nil if no key is left
	reads, writes int
}

// walk calls add for the records with lower <= key < upper that belong to this step.
func (s *indexStep) walk(lower, upper []byte, add func(key, value []byte) error) error {
	if bytes.Compare(s.from, lower) > 0 {
		lower = s.from
	}
	if s.next != nil || bytes.Compare(lower, upper) >= 0 {
		return nil
	}
	return s.requests.store.walk(between(lower, upper), func(it *pebble.Iterator) (bool, error) {
		if s.reads == stepReads || s.writes >= stepWrites {
			s.next = bytes.Clone(it.Key())
			return false, nil
		}
		s.reads++
		return true, add(it.Key(), it.Value())
	})
}

// walkRequests calls add with the TIME and the stored value of each request of this step.
func (s *indexStep) walkRequests(add func(time string, stored []byte) error) error {
	prefix := valueKey(RequestKeys)
	return s.walk(prefix, valueKey(RequestKeys+"\xff"), func(key, stored []byte) error {
		return add(string(key[len(prefix):]), stored)
	})
}

func (s *indexStep) addPinsAndRequests() error {
	if err := s.walk([]byte{keyPin}, []byte{keyPin + 1}, s.addPin); err != nil {
		return err
	}
	return s.walkRequests(func(time string, _ []byte) error {
		s.writes++
		return s.requests.update(time)
	})
}

func (s *indexStep) addPin(_, stored []byte) error {
	keys, err := storedOwnerKeys(stored)
	s.writes += min(len(keys), 1)
	for _, key := range keys {
		err = errors.Join(err, s.requests.batch.Set(key, nil, nil))
	}
	return err
}
