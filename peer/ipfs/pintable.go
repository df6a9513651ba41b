package ipfs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/ipfs/boxo/datastore/dshelp"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	pebbleds "github.com/ipfs/go-ds-pebble"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// pinDir is the directory of the local pins in the node's repository.
const pinDir = "underlay-pins"

// openPinStore opens the store of the table. It is separate from the node's datastore because most
// lookups are for CIDs without a pin. Its Bloom filters keep them cheap for any number of pins.
func openPinStore(repo string, log *slog.Logger,
	volume *disk.Volume) (datastore.Batching, error) {
	dir := filepath.Join(repo, pinDir)
	options := &pebble.Options{MemTableSize: 2 << 20, CacheSize: 16 << 20}
	database.Guard(options, "table of local pins", log, nil, volume)
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	store, err := pebbleds.NewDatastore(dir, pebbleds.WithPebbleOpts(options))
	if err != nil {
		return nil, fmt.Errorf("open table of local pins: %w", err)
	}
	return countedStore{DatastoreWrapper{store}, volume}, nil
}

// pinTable lists the node's pins, each with its mode. Writes reach the disk later, or with sync.
// After a power cut, a comparison with the pinset finds lost entries. An entry must never reach the
// disk before its blocks, see localPinner. After close every method fails with pin.ErrClosed.
type pinTable struct {
	store   datastore.Batching
	closing chan struct{}
	removed atomic.Uint64 // counts removals
	added   atomic.Uint64 // counts additions
	users   syncs.Gate    // calls that are using the store
	once    sync.Once

	unpinned unpinnedBytes
}

func newPinTable(store datastore.Batching) *pinTable {
	return &pinTable{store: store, closing: make(chan struct{})}
}

// use calls f unless the table is closed. close waits for f.
func (t *pinTable) use(f func() error) error {
	if !t.users.Enter() {
		return pin.ErrClosed
	}
	defer t.users.Leave()
	return f()
}

// close cancels listings and waits for all users of the store. Then the store may be closed.
func (t *pinTable) close() {
	t.once.Do(func() { close(t.closing) })
	t.users.Close()
}

// Values of the table.
const (
	tableRecursive = "r"
	tableDirect    = "d"
)

func tableKey(c cid.Cid) datastore.Key { return dshelp.NewKeyFromBinary(c.Bytes()) }

// put pins c in the given mode, in place of any other mode.
func (t *pinTable) put(ctx context.Context, c cid.Cid, mode pin.Mode) error {
	t.added.Add(1)
	value := tableRecursive
	if mode == pin.Direct {
		value = tableDirect
	}
	if err := t.use(func() error { return t.store.Put(ctx, tableKey(c), []byte(value)) }); err != nil {
		return fmt.Errorf("store local pin of %s: %w", c, err)
	}
	return nil
}

// remove unpins c. A missing pin is not an error.
func (t *pinTable) remove(ctx context.Context, c cid.Cid) error {
	t.removed.Add(1)
	defer t.unpinned.add(c) // last, so that a walk that begins afterwards finds the garbage
	if err := t.use(func() error { return t.store.Delete(ctx, tableKey(c)) }); err != nil {
		return fmt.Errorf("remove local pin of %s: %w", c, err)
	}
	return nil
}

// sync returns when all earlier writes are on the disk.
func (t *pinTable) sync(ctx context.Context) error {
	if err := t.use(func() error { return t.store.Sync(ctx, datastore.NewKey("/")) }); err != nil {
		return fmt.Errorf("sync local pins: %w", err)
	}
	return nil
}

// Get implements PinSnapshot.
func (t *pinTable) Get(ctx context.Context, c cid.Cid) (pin.Pinned, error) {
	found := pin.Pinned{Key: c, Mode: pin.NotPinned}
	err := t.use(func() error {
		value, err := t.store.Get(ctx, tableKey(c))
		if err == nil {
			found.Mode, err = tableMode(value)
		}
		return err
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return found, fmt.Errorf("look up local pin of %s: %w", c, err)
	}
	return found, nil
}

func tableMode(value []byte) (pin.Mode, error) {
	switch string(value) {
	case tableRecursive:
		return pin.Recursive, nil
	case tableDirect:
		return pin.Direct, nil
	}
	return pin.NotPinned, fmt.Errorf("%q is not a pin mode", value)
}

// Each implements PinSnapshot. It lists a snapshot of the pins.
func (t *pinTable) Each(ctx context.Context, f func(pin.Pinned) error) error {
	return t.eachAt(ctx, func(open func()) { open() }, f)
}

// eachAt is Each for the snapshot that instant opens.
func (t *pinTable) eachAt(ctx context.Context, instant func(open func()),
	f func(pin.Pinned) error) (err error) {
	if !t.users.Enter() {
		return pin.ErrClosed
	}
	defer t.users.Leave()
	var results query.Results
	instant(func() { results, err = t.store.Query(ctx, query.Query{}) })
	if err != nil {
		return fmt.Errorf("list local pins: %w", err)
	}
	defer results.Close()
	for loop := loops.Of(ctx); ; loop.Advance() {
		entry, more := results.NextSync()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.closing:
			return pin.ErrClosed
		default:
		}
		if !more {
			return nil
		}
		found, err := tableEntry(entry)
		if err != nil {
			return fmt.Errorf("list local pins: %w", err)
		}
		if err := f(found); err != nil {
			return err
		}
	}
}

func tableEntry(entry query.Result) (found pin.Pinned, err error) {
	if entry.Error != nil {
		return found, entry.Error
	}
	raw, err := dshelp.BinaryFromDsKey(datastore.RawKey(entry.Key))
	if err == nil {
		found.Key, err = cid.Cast(raw)
	}
	if err == nil {
		found.Mode, err = tableMode(entry.Value)
	}
	if err != nil {
		return found, fmt.Errorf("key %s: %w", entry.Key, err)
	}
	return found, nil
}
