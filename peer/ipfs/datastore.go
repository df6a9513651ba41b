package ipfs

import (
	"context"
	"io/fs"

	"github.com/ipfs/boxo/filestore"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/repo"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
)

// withoutFilestore is a datastore without references to external files. Kubo would sync these with
// every add.
type withoutFilestore struct{ DatastoreWrapper }

// Sync implements datastore.Datastore.
func (w withoutFilestore) Sync(ctx context.Context, prefix datastore.Key) error {
	if prefix == filestore.FilestorePrefix {
		return nil
	}
	return w.Datastore.Sync(ctx, prefix)
}

// DatastoreWrapper is the base for datastore wrappers. It keeps the optional methods that kubo
// looks for.
type DatastoreWrapper struct{ repo.Datastore }

// DiskUsage implements datastore.PersistentDatastore.
func (d DatastoreWrapper) DiskUsage(ctx context.Context) (uint64, error) {
	return datastore.DiskUsage(ctx, d.Datastore)
}

// CollectGarbage implements datastore.GCDatastore. Kubo calls it at the end of a collection.
func (d DatastoreWrapper) CollectGarbage(ctx context.Context) error {
	if inner, ok := d.Datastore.(datastore.GCDatastore); ok {
		return inner.CollectGarbage(ctx)
	}
	return nil
}

// gatedStore fails with fs.ErrClosed after its gate is closed, where Pebble would panic. Kubo saves
// its peers with these three methods, in a goroutine that nothing waits for.
type gatedStore struct {
	DatastoreWrapper
	gate *syncs.Gate
}

// Get implements datastore.Datastore.
func (s gatedStore) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	if !s.gate.Enter() {
		return nil, fs.ErrClosed
	}
	defer s.gate.Leave()
	return s.Datastore.Get(ctx, key)
}

// Put implements datastore.Datastore.
func (s gatedStore) Put(ctx context.Context, key datastore.Key, value []byte) error {
	if !s.gate.Enter() {
		return fs.ErrClosed
	}
	defer s.gate.Leave()
	return s.Datastore.Put(ctx, key, value)
}

// Sync implements datastore.Datastore.
func (s gatedStore) Sync(ctx context.Context, prefix datastore.Key) error {
	if !s.gate.Enter() {
		return fs.ErrClosed
	}
	defer s.gate.Leave()
	return s.Datastore.Sync(ctx, prefix)
}

// countedStore counts the reads and writes of a datastore.
type countedStore struct {
	DatastoreWrapper
	volume *disk.Volume
}

// Get implements datastore.Datastore.
func (s countedStore) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	s.volume.CountRead()
	return s.Datastore.Get(ctx, key)
}

// Has implements datastore.Datastore.
func (s countedStore) Has(ctx context.Context, key datastore.Key) (bool, error) {
	s.volume.CountRead()
	return s.Datastore.Has(ctx, key)
}

// GetSize implements datastore.Datastore.
func (s countedStore) GetSize(ctx context.Context, key datastore.Key) (int, error) {
	s.volume.CountRead()
	return s.Datastore.GetSize(ctx, key)
}

// Query implements datastore.Datastore.
func (s countedStore) Query(ctx context.Context, q query.Query) (query.Results, error) {
	s.volume.CountRead()
	return s.Datastore.Query(ctx, q)
}

// Put implements datastore.Datastore.
func (s countedStore) Put(ctx context.Context, key datastore.Key, value []byte) error {
	s.volume.CountWrite()
	return s.Datastore.Put(ctx, key, value)
}

// Delete implements datastore.Datastore.
func (s countedStore) Delete(ctx context.Context, key datastore.Key) error {
	s.volume.CountWrite()
	return s.Datastore.Delete(ctx, key)
}

// Batch implements datastore.Batching. A batch counts as one write.
func (s countedStore) Batch(ctx context.Context) (datastore.Batch, error) {
	s.volume.CountWrite()
	return s.Datastore.Batch(ctx)
}

// countedKuboStore also counts the calls of Sync. Kubo opens its own datastore, so the syncs cannot
// be counted in the file system below it.
type countedKuboStore struct{ countedStore }

// Sync implements datastore.Datastore.
func (s countedKuboStore) Sync(ctx context.Context, prefix datastore.Key) error {
	s.volume.CountSync()
	return s.Datastore.Sync(ctx, prefix)
}
