package database

import (
	"io"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/disk"
)

// DB is a Pebble database that counts its reads and writes. [Guard] counts its syncs.
type DB struct {
	*pebble.DB
	volume *disk.Volume
}

// Open opens a database. volume may be nil.
func Open(dir string, o *pebble.Options, volume *disk.Volume) (*DB, error) {
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	return &DB{db, volume}, nil
}

// Get is Pebble's Get.
func (d *DB) Get(key []byte) ([]byte, io.Closer, error) {
	d.volume.CountRead()
	return d.DB.Get(key)
}

// NewIter is Pebble's NewIter.
func (d *DB) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	d.volume.CountRead()
	return d.DB.NewIter(o)
}

// Set is Pebble's Set.
func (d *DB) Set(key, value []byte, o *pebble.WriteOptions) error {
	d.volume.CountWrite()
	return d.DB.Set(key, value, o)
}

// Delete is Pebble's Delete.
func (d *DB) Delete(key []byte, o *pebble.WriteOptions) error {
	d.volume.CountWrite()
	return d.DB.Delete(key, o)
}

// DeleteRange is Pebble's DeleteRange.
func (d *DB) DeleteRange(start, end []byte, o *pebble.WriteOptions) error {
	d.volume.CountWrite()
	return d.DB.DeleteRange(start, end, o)
}

// NewBatch is Pebble's NewBatch.
func (d *DB) NewBatch() Batch { return Batch{d.DB.NewBatch(), d.volume} }

// Batch is a batch of a [DB].
type Batch struct {
	*pebble.Batch
	volume *disk.Volume
}

// Commit is Pebble's Commit. An empty batch is no write.
func (b Batch) Commit(o *pebble.WriteOptions) error {
	if !b.Empty() {
		b.volume.CountWrite()
	}
	return b.Batch.Commit(o)
}
