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

// The background indexes are the local indexes of ownerindex.go and requestindex.go. Every commit
// maintains them. After a restore, and after an earlier release has written to the state, a
// goroutine builds them again in small steps. Until it has finished, readers do without them.
//
// Like the sums, they are stored within the local index of claims, under an owner name that never
// occurs. Earlier releases thus leave them out of snapshots.
const (
	// keyBuilt holds the log index up to which the indexes are maintained, in 8 bytes, big endian.
	// While the build is unfinished, the next key that it must read follows.
	keyBuilt        = "o\x00\x03"
	prefixRequests  = "o\x00\x04"
	prefixOwners    = "o\x00\x05"
	endOfBackground = "o\x00\x06"
)

const (
	// A step of the build delays commits. It ends after reading stepReads records, or after indexing
	// stepWrites of them.
	stepReads  = 8192
	stepWrites = 256
	// buildRetry is the pause after a failed step.
	buildRetry = time.Minute
)

// buildMark is the value of keyBuilt.
type buildMark struct {
	applied uint64
	next    []byte // empty if the indexes are complete
}

func (m buildMark) encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, m.applied), m.next...)
}

// readBuildMark returns the stored mark. found is false if there is none.
func (s *Store) readBuildMark(from source) (m buildMark, found bool, err error) {
	stored, err := s.valueIn(from, []byte(keyBuilt))
	if err != nil || len(stored) < 8 {
		return m, false, err
	}
	return buildMark{bigEndian(stored[:8]), stored[8:]}, true, nil
}

// isBuilt reports whether the background indexes are complete in the state that an iterator sees.
// It changes the iterator's bounds.
func isBuilt(it *pebble.Iterator) (bool, error) {
	it.SetBounds([]byte(keyBuilt), []byte(keyBuilt+"\x00"))
	return it.First() && len(it.Value()) == 8, it.Error()
}

// updateBackground updates the request index for the changed pins and values of a batch, and
// advances the mark. The keys of the owner index are among those of allKeys.
func (a *batchApplier) updateBackground(cids []clusterapi.Cid, values []string) error {
	if err := a.updateRequests(cids, values); err != nil {
		return fmt.Errorf("update the index of requests: %w", err)
	}
	return a.batch.Set([]byte(keyBuilt), buildMark{a.index, a.unbuilt}.encode(), nil)
}

// startBuild discards background indexes that have missed a log entry, and starts or resumes their
// build. The indexes of a small state are complete when it returns.
func (s *Store) startBuild(applied uint64) error {
	mark, found, err := s.readBuildMark(s.db)
	if err == nil && (!found || mark.applied != applied) {
		err = s.discardBackground(applied)
	}
	if err == nil {
		err = s.loadBuild()
	}
	if err != nil {
		return err
	}
	if done, err := s.buildStep(); err != nil || done {
		return err
	}
	s.builders.Go(s.build)
	return nil
}

func (s *Store) discardBackground(applied uint64) error {
	if err := s.db.DeleteRange([]byte(keyBuilt), []byte(endOfBackground), pebble.NoSync); err != nil {
		return err
	}
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	s.unbuilt = []byte{keyPin}
	return s.db.Set([]byte(keyBuilt), buildMark{applied, s.unbuilt}.encode(), pebble.NoSync)
}

// loadBuild reads the parts of the background indexes that commits need.
func (s *Store) loadBuild() error {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	mark, _, err := s.readBuildMark(s.db)
	s.unbuilt, s.indexedRequests = mark.next, false
	return errors.Join(err, s.walk(between([]byte(prefixRequests), []byte(prefixOwners)),
		func(*pebble.Iterator) (bool, error) {
			s.indexedRequests = true
			return false, nil
		}))
}

// build runs steps until the indexes are complete or the store stops. The store stays open until it
// has returned.
func (s *Store) build() {
	for s.interrupted(context.Background()) == nil {
		s.restoreMu.RLock()
		done, err := s.buildStep()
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

// buildStep indexes the next pins and requests, and reports whether the indexes are complete.
func (s *Store) buildStep() (done bool, err error) {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	mark, _, err := s.readBuildMark(s.db)
	if err != nil || len(mark.next) == 0 {
		return err == nil, err
	}
	step := indexStep{requests: newRequestIndexer(s, s.db.NewBatch(), s.value), from: mark.next}
	batch := step.requests.batch
	defer func() { err = errors.Join(err, batch.Close()) }()
	err = step.walk([]byte{keyPin}, []byte{keyPin + 1}, step.addPin)
	if err == nil {
		err = step.walk(valueKey(RequestKeys), valueKey(RequestKeys+"\xff"), step.addRequest)
	}
	if err != nil {
		return false, err
	}
	mark.next = step.next
	err = errors.Join(step.requests.writeCounts(), batch.Set([]byte(keyBuilt), mark.encode(), nil))
	if err == nil {
		err = batch.Commit(pebble.NoSync)
	}
	if err != nil {
		return false, err
	}
	s.unbuilt = step.next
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
		if s.reads == stepReads || s.writes == stepWrites {
			s.next = bytes.Clone(it.Key())
			return false, nil
		}
		s.reads++
		return true, add(it.Key(), it.Value())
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

func (s *indexStep) addRequest(key, _ []byte) error {
	s.writes++
	return s.requests.update(string(key[len(valueKey(RequestKeys)):]))
}
