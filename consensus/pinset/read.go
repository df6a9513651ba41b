package pinset

import (
	"bytes"
	"context"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"
)

var _ state.ReadOnly = (*Store)(nil)

func pinKey(c clusterapi.Cid) []byte {
	return append(append(make([]byte, 0, 1+c.ByteLen()), keyPin), c.KeyString()...)
}

// List implements state.ReadOnly. It sends a consistent view of all pins, ordered by the bytes of
// their CIDs, and closes out. It stops when ctx ends.
func (s *Store) List(ctx context.Context, out chan<- clusterapi.Pin) error {
	return s.list(ctx, nil, out)
}

func (s *Store) list(ctx context.Context, view *OwnerView, out chan<- clusterapi.Pin) error {
	defer close(out)
	_, err := s.scan(ctx, Query{}, view, func(p clusterapi.Pin) error {
		select {
		case out <- p:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-s.closing:
			return ErrClosed
		}
	})
	return err
}

// Has implements state.ReadOnly.
func (s *Store) Has(ctx context.Context, c clusterapi.Cid) (bool, error) {
	stored, err := s.lookUp(s.sourceFor(ctx), pinKey(c))
	if err != nil {
		return false, err
	}
	return stored != nil, nil
}

// Get implements state.ReadOnly. If c is not pinned, the error is state.ErrNotFound itself, because
// callers in ipfs-cluster compare it.
func (s *Store) Get(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	stored, err := s.lookUp(s.sourceFor(ctx), pinKey(c))
	if err != nil {
		return clusterapi.Pin{}, err
	}
	if stored == nil {
		return clusterapi.Pin{}, state.ErrNotFound
	}
	p, err := decodeStored(stored)
	if err != nil {
		return clusterapi.Pin{}, fmt.Errorf("read pin %s: %w", c, err)
	}
	return p, nil
}

// Len returns the number of pins, from a counter.
func (s *Store) Len(ctx context.Context) (uint64, error) {
	return s.counter(s.sourceFor(ctx), metaCount)
}

// Members returns all member records, ordered by the bytes of their IDs.
func (s *Store) Members(ctx context.Context) ([]MemberRecord, error) {
	// There are so few member records that the read ignores the cancellation of ctx.
	return collect(context.WithoutCancel(ctx), s, keysOf(keyMember), math.MaxInt,
		func(key, value []byte) (MemberRecord, error) {
			id, err := peer.IDFromBytes(key[1:])
			if err != nil {
				return MemberRecord{}, fmt.Errorf("read member records: %w: %w", ErrCorrupt, err)
			}
			return MemberRecord{ID: id, Record: bytes.Clone(value)}, nil
		})
}

// lookUp reads a key for callers outside the state machine. It fails once the store is closed.
func (s *Store) lookUp(from source, key []byte) ([]byte, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	return s.valueIn(from, key)
}

// counter reads a counter for callers outside the state machine. It fails once the store is closed.
func (s *Store) counter(from source, key string) (uint64, error) {
	if err := s.enter(); err != nil {
		return 0, err
	}
	defer s.mu.RUnlock()
	return s.numberIn(from, key)
}

// collect decodes the first limit records within the bounds, from a consistent view. decode must
// copy the bytes that it keeps.
func collect[T any](ctx context.Context, s *Store, bounds *pebble.IterOptions, limit int,
	decode func(key, value []byte) (T, error)) (all []T, err error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	if err := s.walkIn(s.sourceFor(ctx), bounds, func(it *pebble.Iterator) (bool, error) {
		if len(all) >= limit {
			return false, nil
		}
		item, err := decode(it.Key(), it.Value())
		if err != nil {
			return false, err
		}
		all = append(all, item)
		return true, s.interrupted(ctx)
	}); err != nil {
		return nil, err
	}
	return all, nil
}

// firstCids returns the CIDs in the first keys of an index range, at most limit of them. The
// parameter skip is the number of bytes that precede the CID in a key.
func (s *Store) firstCids(ctx context.Context, bounds *pebble.IterOptions, skip,
	limit int) ([]clusterapi.Cid, error) {
	return collect(ctx, s, bounds, limit, func(key, _ []byte) (clusterapi.Cid, error) {
		c, err := clusterapi.CastCid(bytes.Clone(key[skip:]))
		if err != nil {
			return c, fmt.Errorf("%w: key %x: %w", ErrCorrupt, key, err)
		}
		return c, nil
	})
}
