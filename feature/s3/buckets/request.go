package buckets

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
)

// This file looks buckets up for the frequent requests of clients. Bucket records are leased (see
// package lease) and rarely change, so these lookups usually read no database, and those for a
// write need no round trip.

// maxCachedBuckets bounds the number of cached buckets. A record has at most 64 KiB.
const maxCachedBuckets = 1000

// cachedBucket is a bucket with the result of Consensus.LastLeased from before it was read. It is
// outdated once that result changes.
type cachedBucket struct {
	bucket     Bucket
	lastLeased uint64
}

// errUnconfirmed makes Consensus.Transact query the leader, and decide again.
var errUnconfirmed = errors.New("this peer may lack the latest version of the object")

// ForRequest is like Bucket, but cheaper. It must be the first read of a request, because the
// bucket may be older than a value that the caller has read before.
func (s *Store) ForRequest(ctx context.Context, name string) (*Bucket, error) {
	if err := s.o.State.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("open bucket %.63s: %w", name, err)
	}
	return s.cached(ctx, name)
}

// ForWrite is like ForRequest, for a request that makes one call of Put, or of Delete with one
// deletion, and reads no object otherwise. The settings have every acknowledged change, but this
// peer's objects may be outdated. The commit compares the object's revision. Put and Delete query
// the leader only before they report a result without a commit, such as a refusal.
func (s *Store) ForWrite(ctx context.Context, name string) (*Bucket, error) {
	if err := s.o.State.Lease().Ensure(ctx); err != nil {
		return nil, fmt.Errorf("open bucket %.63s: %w", name, err)
	}
	b, err := s.cached(ctx, name)
	if err != nil { // a client may know of a bucket whose creation is not acknowledged yet
		return s.ForRequest(ctx, name)
	}
	b.mayLag = true
	return b, nil
}

// cached returns a bucket from this peer's applied state. The caller may modify it.
func (s *Store) cached(ctx context.Context, name string) (*Bucket, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("open bucket %.63s: %w", name, err)
	}
	lastLeased := s.o.State.LastLeased()
	known, ok := s.bucketCache.Get(name)
	if !ok || known.lastLeased != lastLeased {
		b, err := s.Bucket(consensus.WithStale(consensus.WithoutReadSnapshot(ctx)), name)
		if err != nil {
			return nil, err
		}
		known = &cachedBucket{*b, lastLeased}
		s.bucketCache.Add(b.Name, known)
	}
	b := known.bucket
	b.Documents = maps.Clone(b.Documents)
	return &b, nil
}
