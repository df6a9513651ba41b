package pinset

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// ErrReadSnapshotEnded fails a read from a read snapshot that is no longer available, see
// [Store.OpenReadSnapshot].
var ErrReadSnapshotEnded = errors.New(
	"the state that was being read is gone, because this peer has " +
		"received a newer one from the leader; try again")

// source is the current state, or a read snapshot of it.
type source interface {
	Get(key []byte) ([]byte, io.Closer, error)
	NewIter(*pebble.IterOptions) (*pebble.Iterator, error)
}

// readSnapshot is the state at one point in time. Iterators that are open when it ends stay valid.
type readSnapshot struct {
	store *Store

	mu       sync.RWMutex
	snapshot *pebble.Snapshot
	ended    error // the error for reads once the snapshot has ended; nil before
}

type readSnapshotKey struct{}

// OpenReadSnapshot returns a context under which all reads of this store see the state as of this
// call, until release is called. It blocks nothing. When a raft snapshot replaces the state, those
// reads fail with ErrReadSnapshotEnded. Methods without a context always read the current state.
func (s *Store) OpenReadSnapshot(ctx context.Context) (_ context.Context, release func(),
	err error) {
	if err := s.enter(); err != nil {
		return nil, nil, err
	}
	defer s.mu.RUnlock()
	s.restoreMu.RLock() // wait for a running restore, which replaces the state
	defer s.restoreMu.RUnlock()
	m := &readSnapshot{store: s, snapshot: s.db.NewSnapshot()}
	s.readSnapshots.Store(m, nil)
	release = func() { m.end(fmt.Errorf("%w: read of a released moment", ErrInvalid)) }
	return context.WithValue(ctx, readSnapshotKey{}, m), release, nil
}

// HasReadSnapshot reports whether ctx comes from this store's OpenReadSnapshot.
func (s *Store) HasReadSnapshot(ctx context.Context) bool {
	_, frozen := s.sourceFor(ctx).(*readSnapshot)
	return frozen
}

// WithoutReadSnapshot returns a context for reads of the current state, even if ctx comes from
// OpenReadSnapshot.
func WithoutReadSnapshot(ctx context.Context) context.Context {
	if ctx.Value(readSnapshotKey{}) == nil {
		return ctx
	}
	return context.WithValue(ctx, readSnapshotKey{}, nil)
}

// sourceFor returns the state that reads under ctx see.
func (s *Store) sourceFor(ctx context.Context) source {
	if m, ok := ctx.Value(readSnapshotKey{}).(*readSnapshot); ok && m.store == s {
		return m
	}
	return s.db
}

// endReadSnapshots makes all later reads of the open read snapshots fail.
func (s *Store) endReadSnapshots(why error) {
	for m := range s.readSnapshots.Range {
		m.(*readSnapshot).end(why)
	}
}

func (s *readSnapshot) end(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended == nil {
		s.ended = why
		_ = s.snapshot.Close() // closing a Pebble snapshot never fails
		s.store.readSnapshots.Delete(s)
	}
}

func (s *readSnapshot) Get(key []byte) ([]byte, io.Closer, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.ended != nil {
		return nil, nil, s.ended
	}
	s.store.volume.CountRead()
	return s.snapshot.Get(key)
}

func (s *readSnapshot) NewIter(bounds *pebble.IterOptions) (*pebble.Iterator, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.ended != nil {
		return nil, s.ended
	}
	s.store.volume.CountRead()
	return s.snapshot.NewIter(bounds)
}
