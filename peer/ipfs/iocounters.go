package ipfs

import (
	"context"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/underlay/underlay/internal/disk"
)

// countedStore counts the reads and writes of a datastore.
type countedStore struct {
	DatastoreWrapper
	counters *disk.IOCounters
}

// Get implements datastore.Datastore.
func (d countedStore) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	d.counters.CountRead()
	return d.Datastore.Get(ctx, key)
}

// Has implements datastore.Datastore.
func (d countedStore) Has(ctx context.Context, key datastore.Key) (bool, error) {
	d.counters.CountRead()
	return d.Datastore.Has(ctx, key)
}

// GetSize implements datastore.Datastore.
func (d countedStore) GetSize(ctx context.Context, key datastore.Key) (int, error) {
	d.counters.CountRead()
	return d.Datastore.GetSize(ctx, key)
}

// Query implements datastore.Datastore.
func (d countedStore) Query(ctx context.Context, q query.Query) (query.Results, error) {
	d.counters.CountRead()
	return d.Datastore.Query(ctx, q)
}

// Put implements datastore.Datastore.
func (d countedStore) Put(ctx context.Context, key datastore.Key, value []byte) error {
	d.counters.CountWrite()
	return d.Datastore.Put(ctx, key, value)
}

// Delete implements datastore.Datastore.
func (d countedStore) Delete(ctx context.Context, key datastore.Key) error {
	d.counters.CountWrite()
	return d.Datastore.Delete(ctx, key)
}

// Batch implements datastore.Batching. A batch counts as one write.
func (d countedStore) Batch(ctx context.Context) (datastore.Batch, error) {
	d.counters.CountWrite()
	return d.Datastore.Batch(ctx)
}

// countedKuboStore also counts the calls of Sync. Kubo opens its own datastore, so the syncs cannot
// be counted in the file system below it.
type countedKuboStore struct{ countedStore }

// Sync implements datastore.Datastore.
func (d countedKuboStore) Sync(ctx context.Context, prefix datastore.Key) error {
	d.counters.CountSync()
	return d.Datastore.Sync(ctx, prefix)
}
