package pinset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"
)

// restoreFileBytes is the approximate size of the table files that a restore writes.
const restoreFileBytes = 64 << 20

// tableWriter writes sorted records to a series of table files, and checks that together they form
// a valid state.
type tableWriter struct {
	store *Store
	dir   string
	files []string

	w    *sstable.Writer // writer of the last file; nil if no file is open
	size int
	last []byte

	version, applied, count []byte
	pins                    uint64
	indexed, expected       indexSum // index keys in the snapshot, and those derived from its pins
	charges                 chargeSum
	clients                 *clientTable
}

func newTableWriter(s *Store, dir string) *tableWriter {
	return &tableWriter{store: s, dir: dir, indexed: newIndexSum(), expected: newIndexSum(),
		clients: newClientTable()}
}

func (t *tableWriter) add(key, value []byte) error {
	if bytes.Compare(key, t.last) <= 0 {
		return fmt.Errorf("%w: keys out of order", ErrCorrupt)
	}
	if err := t.inspect(key, value); err != nil {
		return err
	}
	t.last = append(t.last[:0], key...)
	if t.w == nil {
		if err := t.open(); err != nil {
			return err
		}
	}
	if err := t.w.Set(key, value); err != nil {
		return fmt.Errorf("write table: %w", err)
	}
	t.size += len(key) + len(value)
	if t.size >= restoreFileBytes {
		return t.finish()
	}
	return nil
}

// inspect refuses a record that could not be read back.
func (t *tableWriter) inspect(key, value []byte) error {
	switch key[0] {
	case keyMeta:
		switch string(key) {
		case metaVersion:
			t.version = bytes.Clone(value)
		case metaApplied:
			t.applied = bytes.Clone(value)
		case metaCount:
			t.count = bytes.Clone(value)
		}
		return nil
	case keyPin:
		e, err := decodeStoredEntry(value)
		if err != nil {
			return err
		}
		p := e.Pin
		if !bytes.Equal(pinKey(p.Cid), key) {
			return fmt.Errorf("%w: pin %s has the key %x", ErrCorrupt, p.Cid, key)
		}
		t.pins++
		for _, k := range indexKeys(p) {
			t.expected.add(k)
		}
		return nil
	case keyName, keyMetadata:
		t.indexed.add(key)
		if len(value) > 0 {
			return fmt.Errorf("%w: value in an index", ErrCorrupt)
		}
		return nil
	case keyMember:
		if _, err := peer.IDFromBytes(key[1:]); err != nil {
			return fmt.Errorf("%w: member record: %w", ErrCorrupt, err)
		}
		return nil
	case keyValue:
		_, _, err := splitStored(value)
		return err
	case keyAccount, keyCharge, keyUnsettled:
		return t.charges.add(key, value)
	case keyOutcome:
		return t.clients.load(key, value)
	default:
		return fmt.Errorf("%w: unknown key space %x", ErrCorrupt, key[0])
	}
}

func (t *tableWriter) open() error {
	name := filepath.Join(t.dir, fmt.Sprintf("%06d.sst", len(t.files)))
	f, err := t.store.fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("create table: %w", err)
	}
	t.w = sstable.NewWriter(objstorageprovider.NewFileWritable(f),
		sstable.WriterOptions{TableFormat: t.store.db.TableFormat()})
	t.files = append(t.files, name)
	t.size = 0
	return nil
}

// finish completes and syncs the open file, if any.
func (t *tableWriter) finish() error {
	if t.w == nil {
		return nil
	}
	w := t.w
	t.w = nil
	if err := w.Close(); err != nil {
		return fmt.Errorf("finish table: %w", err)
	}
	return nil
}

// check compares the state's version, index and counters with the snapshot's header and content.
func (t *tableWriter) check(applied uint64) error {
	if len(t.version) != 1 || t.version[0] != storeVersion {
		return fmt.Errorf("%w: snapshot of state version %x", ErrCorrupt, t.version)
	}
	if own := bigEndian(t.applied); own != applied {
		return fmt.Errorf("%w: snapshot of index %d holds state of index %d", ErrCorrupt, applied, own)
	}
	if count := bigEndian(t.count); count != t.pins {
		return fmt.Errorf("%w: snapshot of %d pins holds %d", ErrCorrupt, count, t.pins)
	}
	if t.indexed.count != t.expected.count || t.indexed.sum != t.expected.sum {
		return fmt.Errorf("%w: the indexes of the snapshot do not match its pins", ErrCorrupt)
	}
	return t.charges.check()
}

// bigEndian decodes a stored counter. A missing one is 0.
func bigEndian(b []byte) uint64 {
	if len(b) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}
