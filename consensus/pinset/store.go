package pinset

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
)

// Keys of the state. The first byte is the key space.
const (
	keyAccount   = 'a' // usage and limits, by account
	keyMember    = 'b' // member records, by peer ID
	keyCharge    = 'c' // charges of a pin, by CID
	keyDate      = 'd' // index of pins by date, see localindex.go
	keyExpiry    = 'e' // index of pins by expiry, see localindex.go
	keyEvent     = 'h' // events, see eventstore.go
	keyName      = 'i' // index of pins by name, see index.go
	keyMetadata  = 'k' // index of pins by metadata, see index.go
	keyMeta      = 'm' // the state's own counters and version, such as metaApplied
	keyClaim     = 'o' // index of claims by owner, see localindex.go
	keyPin       = 'p' // pins, by CID
	keyOutcome   = 'r' // outcomes of entries, by client ID and sequence number
	keyUnsettled = 'u' // marks of pins whose size is unknown, by CID
	keyValue     = 'v' // values, by key
)

const (
	metaApplied = "mapplied" // index of the last applied entry, 8 bytes, big endian
	metaCount   = "mcount"   // number of pins, 8 bytes, big endian
	metaVersion = "mversion" // storeVersion, 1 byte
	metaLocal   = "mlocal"   // log index up to which the local indexes are complete
	metaFloor   = "mfloor"   // log index up to which events may be missing
	// storeVersion is the version of the layout of keys and values.
	storeVersion = 1
	// memTableBytes is the size of Pebble's memtable, and thus about how much of the log is replayed
	// after a crash.
	memTableBytes = 8 << 20
)

// Store holds the state on disk. Any goroutine may read it while the state machine writes. Reads
// after Close fail with ErrClosed.
type Store struct {
	fs      vfs.FS
	dir     string
	opened  *atomic.Bool // Open has succeeded
	db      *database.DB
	volume  *disk.Volume
	lock    *pebble.Lock
	closing chan struct{} // closed to cancel long reads
	stopped sync.Once

	mu     sync.RWMutex // held by readers, so that close can wait for them
	closed bool
	// restoreMu is held by a restore until it has rebuilt the sums (sums.go), which snapshots omit.
	restoreMu     sync.RWMutex
	readSnapshots sync.Map // the set of open read snapshots, as *readSnapshot keys

	// indexMu is held by the writers of the background indexes: a commit, or a step of their build.
	indexMu sync.Mutex
	// indexMu guards the progress of the builds, and indexedRequests.
	builds          []*indexBuild
	indexedRequests bool // if false, the request index is empty; spares a commit a read

	builders sync.WaitGroup // the goroutines that build the background indexes
	logger   *slog.Logger
}

// openStore opens the state in o.Dir, or creates an empty one.
//
// The store has no write-ahead log, because raft's log replays everything that was not flushed when
// the process died. The state on disk is thus always a point-in-time view. Applying an entry writes
// nothing that can fail on a full disk.
func openStore(o Options) (*Store, error) {
	if err := o.FS.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create state directory: %w", err)
	}
	opened := new(atomic.Bool)
	po := &pebble.Options{
		FS:                 o.FS,
		DisableWAL:         true,
		CacheSize:          o.CacheBytes,
		FormatMajorVersion: pebble.FormatTableFormatV6,
		MemTableSize:       memTableBytes,
		// Allow four memtables, so that applying continues while Pebble flushes.
		MemTableStopWritesThreshold: 4,
		EventListener: &pebble.EventListener{
			// Corruption is fatal only after Open has succeeded. Before that, Open returns the error.
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				if opened.Load() {
					o.Fatal(fmt.Errorf("state: file %s: %w: %w", i.Path, ErrCorrupt, i.Details))
				}
			},
		},
	}
	database.Guard(po, "state in "+o.Dir, o.Logger, o.Fatal, o.Volume)
	// Lock the directory before opening Pebble, which leaks a goroutine if it fails to take the lock
	// itself.
	lock, err := pebble.LockDirectory(o.Dir, po.FS)
	if err != nil {
		return nil, fmt.Errorf("lock state in %s: %w", o.Dir, err)
	}
	po.Lock = lock
	for i := range po.Levels {
		po.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	db, err := database.Open(o.Dir, po, o.Volume)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open state in %s: %w", o.Dir, err), lock.Close())
	}
	s := &Store{fs: database.Observe(o.FS, o.Volume), dir: o.Dir, opened: opened, db: db, lock: lock,
		volume: o.Volume, closing: make(chan struct{}), logger: o.Logger, builds: newIndexBuilds()}
	if err := s.checkVersion(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// checkVersion rejects a state with another layout, and writes the version to a new state.
func (s *Store) checkVersion() error {
	v, err := s.value([]byte(metaVersion))
	if err != nil {
		return err
	}
	if v == nil {
		if err := s.db.Set([]byte(metaVersion), []byte{storeVersion}, pebble.NoSync); err != nil {
			return fmt.Errorf("mark state in %s: %w", s.dir, err)
		}
		return nil
	}
	if len(v) != 1 || v[0] != storeVersion {
		return fmt.Errorf("state in %s: version %x is unknown to this program", s.dir, v)
	}
	return nil
}

// close cancels running reads, waits for them and closes the files. It may be called twice.
func (s *Store) close() error {
	s.Stop()
	s.builders.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	s.endReadSnapshots(ErrClosed)
	// A failed flush loses no data: raft replays the missing entries at the next start.
	if err := errors.Join(s.db.Flush(), s.db.Close(), s.lock.Close()); err != nil {
		return fmt.Errorf("close state in %s: %w", s.dir, err)
	}
	return nil
}

// Stop cancels long reads, snapshots and restores.
func (s *Store) Stop() { s.stopped.Do(func() { close(s.closing) }) }

// enter takes the read lock, or fails with ErrClosed. After each success the caller must call
// s.mu.RUnlock.
func (s *Store) enter() error {
	s.mu.RLock()
	if s.closed {
		s.mu.RUnlock()
		return ErrClosed
	}
	return nil
}

// Flush makes everything applied durable.
func (s *Store) Flush() error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	if err := s.db.Flush(); err != nil {
		return fmt.Errorf("flush state in %s: %w", s.dir, err)
	}
	return nil
}

// value returns a copy of the value of key. It is nil only if there is none.
func (s *Store) value(key []byte) ([]byte, error) { return s.valueIn(s.db, key) }

func (s *Store) valueIn(from source, key []byte) ([]byte, error) {
	v, closer, err := from.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read state in %s: %w", s.dir, err)
	}
	defer closer.Close()
	return append([]byte{}, v...), nil
}

// number returns a counter, 0 if it was never set.
func (s *Store) number(key string) (uint64, error) { return s.numberIn(s.db, key) }

func (s *Store) numberIn(from source, key string) (uint64, error) {
	v, err := s.valueIn(from, []byte(key))
	if err != nil {
		return 0, err
	}
	if v != nil && len(v) != 8 {
		return 0, fmt.Errorf("read %s of state in %s: %w: %d bytes", key, s.dir, ErrCorrupt, len(v))
	}
	return bigEndian(v), nil
}

// keysOf returns the bounds of a key space.
func keysOf(space byte) *pebble.IterOptions { return between([]byte{space}, []byte{space + 1}) }

// between returns the bounds of the keys with from <= key < to.
func between(from, to []byte) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: from, UpperBound: to}
}

// walk calls f at each key within the bounds, in order, until f returns false or an error.
func (s *Store) walk(bounds *pebble.IterOptions, f func(*pebble.Iterator) (bool, error)) error {
	return s.walkIn(s.db, bounds, f)
}

func (s *Store) walkIn(from source, bounds *pebble.IterOptions,
	f func(*pebble.Iterator) (bool, error)) error {
	it, err := from.NewIter(bounds)
	if err != nil {
		return fmt.Errorf("read state in %s: %w", s.dir, err)
	}
	for it.First(); it.Valid(); it.Next() {
		if more, err := f(it); err != nil || !more {
			return errors.Join(err, it.Close())
		}
	}
	if err := it.Close(); err != nil { // Close returns the iterator's error
		return fmt.Errorf("read state in %s: %w", s.dir, err)
	}
	return nil
}
