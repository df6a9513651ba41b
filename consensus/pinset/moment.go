package pinset

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// ErrMomentEnded fails a read of a moment that is no longer available, see [Store.Freeze].
var ErrMomentEnded = errors.New("the state that was being read is gone, because this peer has " +
	"received a newer one from the leader; try again")

// source is the current state, or a moment of it.
type source interface {
	Get(key []byte) ([]byte, io.Closer, error)
	NewIter(*pebble.IterOptions) (*pebble.Iterator, error)
}

// moment is the state at one point in time. Iterators that are open when it ends stay valid.
type moment struct {
	store *Store

	mu       sync.RWMutex
	snapshot *pebble.Snapshot
	ended    error // the error for reads once the moment has ended; nil before
}

type momentKey struct{}

// Freeze returns a context under which all reads of this store see the state as of this call, until
// release is called. It blocks nothing. When a snapshot replaces the state, those reads fail with
// ErrMomentEnded. Methods without a context always read the current state.
func (s *Store) Freeze(ctx context.Context) (_ context.Context, release func(), err error) {
	if err := s.enter(); err != nil {
		return nil, nil, err
	}
	defer s.mu.RUnlock()
	s.summing.RLock() // wait for a running restore, which replaces the state
	defer s.summing.RUnlock()
	m := &moment{store: s, snapshot: s.db.NewSnapshot()}
	s.moments.Store(m, nil)
	release = func() { m.end(fmt.Errorf("%w: read of a released moment", ErrInvalid)) }
	return context.WithValue(ctx, momentKey{}, m), release, nil
}

// IsFrozen reports whether ctx comes from this store's Freeze.
func (s *Store) IsFrozen(ctx context.Context) bool {
	_, frozen := s.at(ctx).(*moment)
	return frozen
}

// Thaw returns a context for reads of the current state, even if ctx comes from Freeze.
func Thaw(ctx context.Context) context.Context {
	if ctx.Value(momentKey{}) == nil {
		return ctx
	}
	return context.WithValue(ctx, momentKey{}, nil)
}

// at returns the state that reads under ctx see.
func (s *Store) at(ctx context.Context) source {
	if m, ok := ctx.Value(momentKey{}).(*moment); ok && m.store == s {
		return m
	}
	return s.db
}

// endMoments makes all later reads of the open moments fail.
func (s *Store) endMoments(why error) {
	for m := range s.moments.Range {
		m.(*moment).end(why)
	}
}

func (m *moment) end(why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended == nil {
		m.ended = why
		_ = m.snapshot.Close() // closing a Pebble snapshot never fails
		m.store.moments.Delete(m)
	}
}

func (m *moment) Get(key []byte) ([]byte, io.Closer, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.ended != nil {
		return nil, nil, m.ended
	}
	m.store.work.CountRead()
	return m.snapshot.Get(key)
}

func (m *moment) NewIter(bounds *pebble.IterOptions) (*pebble.Iterator, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.ended != nil {
		return nil, m.ended
	}
	m.store.work.CountRead()
	return m.snapshot.NewIter(bounds)
}
