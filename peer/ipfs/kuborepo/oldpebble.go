package kuborepo

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"

	oldpebble "github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/v2"
	oldvfs "github.com/cockroachdb/pebble/vfs"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	golog "github.com/ipfs/go-log/v2"
)

// Kubo 0.31 to 0.33 leave their Pebble store in its first format, which Pebble 2 cannot read. An
// upgrade would change the repository, so this file reads it with Pebble 1.

// isOldPebble reports whether a directory has a store that only Pebble 1 reads.
func isOldPebble(dir string) bool {
	found, err := oldpebble.Peek(dir, oldvfs.Default) // fails for the formats of Pebble 2
	return err == nil && found.Exists &&
		uint64(found.FormatMajorVersion) < uint64(pebble.FormatMinSupported)
}

// oldPebble is a read-only datastore with the layout of go-ds-pebble: keys and values as they are.
type oldPebble struct{ db *oldpebble.DB }

func openOldPebble(dir string) (database, error) {
	db, err := oldpebble.Open(dir, &oldpebble.Options{
		ReadOnly: true, FS: oldSharedLocks{oldvfs.Default}, Logger: golog.Logger("pebble"),
	})
	if err != nil {
		return nil, err
	}
	return oldPebble{db}, nil
}

// oldSharedLocks is sharedLocks for Pebble 1.
type oldSharedLocks struct{ oldvfs.FS }

// Lock implements oldvfs.FS.
func (oldSharedLocks) Lock(name string) (io.Closer, error) { return sharedLocks{}.Lock(name) }

// view calls f with a value, which is valid only during the call.
func (p oldPebble) view(key datastore.Key, f func([]byte)) error {
	value, closer, err := p.db.Get(key.Bytes())
	if errors.Is(err, oldpebble.ErrNotFound) {
		return datastore.ErrNotFound
	}
	if err != nil {
		return err
	}
	f(value)
	return closer.Close()
}

// Get implements datastore.Read.
func (p oldPebble) Get(_ context.Context, key datastore.Key) (value []byte, err error) {
	err = p.view(key, func(v []byte) { value = bytes.Clone(v) })
	return value, err
}

// GetSize implements datastore.Read.
func (p oldPebble) GetSize(_ context.Context, key datastore.Key) (int, error) {
	size := -1
	err := p.view(key, func(v []byte) { size = len(v) })
	return size, err
}

// Has implements datastore.Read.
func (p oldPebble) Has(ctx context.Context, key datastore.Key) (bool, error) {
	return datastore.GetBackedHas(ctx, p, key)
}

// Query implements datastore.Read.
func (p oldPebble) Query(_ context.Context, q query.Query) (query.Results, error) {
	var bounds oldpebble.IterOptions
	if prefix := datastore.NewKey(q.Prefix).String(); prefix != "/" {
		bounds.LowerBound = []byte(prefix + "/")
		bounds.UpperBound = []byte(prefix + "0") // the character after the slash
	}
	it, err := p.db.NewIter(&bounds)
	if err != nil {
		return nil, err
	}
	move := it.First
	next := func() (query.Result, bool) {
		if !move() {
			return query.Result{Error: it.Error()}, it.Error() != nil
		}
		move = it.Next
		value, err := it.ValueAndErr()
		entry := query.Entry{Key: string(it.Key()), Size: len(value)}
		if !q.KeysOnly {
			entry.Value = bytes.Clone(value)
		}
		return query.Result{Entry: entry, Error: err}, true
	}
	all := query.ResultsFromIterator(q, query.Iterator{Next: next, Close: sync.OnceValue(it.Close)})
	return query.NaiveQueryApply(q, all), nil
}

// Close implements io.Closer.
func (p oldPebble) Close() error { return p.db.Close() }
