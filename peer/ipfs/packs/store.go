package packs

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
)

const (
	// MaxPackSize is the length at which a pack is full.
	MaxPackSize = 64 << 20
	// maxListBytes is the length of a list at which its pack is full too: about 22,000 blocks. It
	// bounds the memory for writing, checking and compacting a pack of tiny blocks.
	maxListBytes = 1 << 20
	// maxBlock keeps the offsets in a pack below 4 GiB.
	maxBlock = 1 << 30
	// openFiles is the maximum number of packs kept open for reading.
	openFiles = 128
)

var (
	// ErrNotFound reports a block that is absent or damaged.
	ErrNotFound = errors.New("block not found")
	// ErrFailed reports a failed sync. After it the contents of the disk are unknown, so the store
	// refuses all writes. The process must restart.
	ErrFailed = errors.New("blocks can no longer be stored")
	// ErrClosed reports the use of a closed store.
	ErrClosed = errors.New("the block store is closed")
)

// Options configure a Store.
type Options struct {
	Dir      string
	Logger   *slog.Logger
	PinFiles PinFiles
	// Admit returns an error if the store must not take more bytes. It may call Evict, and may be nil.
	Admit func(class Class, bytes int64) error
	// Volume observes the I/O of the packs and the index. It may be nil.
	Volume *disk.Volume
	// Cold names the place of cold packs. If it is nil, all packs stay on the disk.
	Cold *ColdOptions

	step func() // called between steps of a change, for crash tests
}

// Store keeps blocks. Its methods may be called from any goroutine.
type Store struct {
	opts      Options
	files     *lru.Cache[uint32, *os.File] // for reads
	firstPack uint32                       // the number of this process's first pack

	fullAt int64 // the length of a full pack
	cold   *Tier // nil without Options.Cold; Store uses only its methods

	packBuffers sync.Pool // of *[]byte, for whole packs

	indexMu sync.Mutex // guards the two fields below
	index   *index
	closed  bool

	mu           sync.Mutex       // held to change packs or the index
	packs        map[uint32]*pack // those with a local file
	writers      [lanes]*writer   // nil before the first write
	next         uint32           // number of the next pack
	dirty        map[*pack]bool
	dirDirty     bool // the directory has a new entry that may not be synced
	written      uint64
	copies       pageCacheExtents
	batchHasLoss bool // the current batch marks a stored copy as damaged

	syncMu     sync.Mutex  // held by the caller that syncs
	synced     uint64      // changes up to this number are on the disk
	unreported error       // a sync in the background has found blocks lost; syncMu guards it
	syncing    atomic.Bool // syncEarly's goroutine runs
	failed     atomic.Pointer[error]

	generation atomic.Uint32
	verified   atomic.Int64 // see keyVerified
	counts     counts
	losses     lossState
	background sync.WaitGroup
}

// pack is one file. Store.mu guards its fields. The tier has its state, see packState.
type pack struct {
	number    uint32
	class     Class
	listBytes int64 // the length of its list when it was last closed; 0 without a list
	packRecord

	// reserved counts the uploads of the pack and the moves into it, and emptying its compactions.
	// They exclude each other, except that Erase counts itself first, and then waits for the others.
	reserved, emptying int
}

// index is an open index with the number of its users.
type index struct {
	db      *database.DB
	number  int // see indexPrefix
	users   sync.WaitGroup
	damaged atomic.Bool // Pebble has found damage in the background
}

// Open opens the store in a directory, which it creates if necessary. It rebuilds a lost or damaged
// index and recovers from a crash.
func Open(o Options) (*Store, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	files, err := lru.NewWithEvict(openFiles, func(_ uint32, f *os.File) { _ = f.Close() })
	if err != nil {
		return nil, err
	}
	s := &Store{opts: o, files: files, packs: make(map[uint32]*pack), next: 1,
		dirty: make(map[*pack]bool), fullAt: MaxPackSize}
	if err := s.open(); err != nil {
		s.cold.close()
		return nil, fmt.Errorf("open blocks in %s: %w", o.Dir, err)
	}
	s.firstPack = s.next
	return s, nil
}

// Close waits for running calls, syncs the store and closes it. It may be called twice.
func (s *Store) Close() error {
	s.indexMu.Lock()
	closed := s.closed
	x := s.index
	s.closed = true
	s.indexMu.Unlock()
	if closed {
		return nil
	}
	s.cold.close()
	x.users.Wait()
	s.background.Wait()
	s.mu.Lock()
	err := s.rotate()
	s.mu.Unlock()
	err = errors.Join(err, s.Sync())
	if err == nil {
		err = s.markClean(x.db)
	}
	s.files.Purge()
	return errors.Join(err, x.db.Close())
}

func (s *Store) markClean(db *database.DB) error {
	b := db.NewBatch()
	defer b.Close()
	for _, p := range s.packs {
		if err := b.Set(packKey(p.number), p.encode(), nil); err != nil {
			return err
		}
	}
	if err := s.markWhole(b); err != nil {
		return err
	}
	if err := b.Set([]byte{keyClean}, nil, nil); err != nil {
		return err
	}
	return b.Commit(pebble.Sync)
}

// acquire returns the index, and keeps it open until release is called.
func (s *Store) acquire() (x *index, release func(), err error) {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	if s.closed {
		return nil, nil, ErrClosed
	}
	x = s.index
	x.users.Add(1)
	return x, x.users.Done, nil
}

// read calls f with the index. If the index is damaged, read rebuilds it and calls f again.
func (s *Store) read(f func(*database.DB) error) error {
	return s.withIndex(f, func(x *index, cause error) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.replaceIndex(x, cause)
	})
}

// change is like read, but the caller holds mu.
func (s *Store) change(f func(*database.DB) error) error { return s.withIndex(f, s.replaceIndex) }

func (s *Store) withIndex(f func(*database.DB) error, replace func(*index, error) error) error {
	for {
		x, release, err := s.acquire()
		if err != nil {
			return err
		}
		err = f(x.db)
		release()
		damaged := err != ErrNotFound && pebble.IsCorruptionError(err) // that check is slow
		if damaged || x.damaged.Load() {
			if err := replace(x, err); err != nil {
				return err
			}
		}
		if !damaged {
			return err
		}
	}
}

// recordOf returns the record of a local or cold pack. The caller holds mu.
func (s *Store) recordOf(number uint32) (record packRecord, exists bool) {
	if p := s.packs[number]; p != nil {
		return p.packRecord, true
	}
	e := s.cold.entry(number)
	return e.packRecord, e.state.isCold()
}

// setLive sets the live bytes of a local or cold pack. The caller holds mu.
func (s *Store) setLive(number uint32, live int64) {
	if p := s.packs[number]; p != nil {
		p.live = live
	}
	s.cold.noteLive(number, live)
}

// forgetFile takes a pack out of the local ones. The caller holds mu.
func (s *Store) forgetFile(number uint32) {
	delete(s.dirty, s.packs[number])
	delete(s.packs, number)
	s.cold.noteFileGone(number)
}

// step lets tests kill the process between two steps.
func (s *Store) step() {
	if s.opts.step != nil {
		s.opts.step()
	}
}

func (s *Store) failure() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Store) path(number uint32, class Class) string {
	return filepath.Join(s.opts.Dir, packName(number, class))
}

const packSuffix = ".car"

var packPrefixes = [...]string{Kept: "kept-", Cached: "cache-"}

func packName(number uint32, class Class) string {
	return fmt.Sprintf("%s%08d%s", packPrefixes[class], number, packSuffix)
}
