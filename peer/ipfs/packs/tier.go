package packs

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// The files tier*.go have the cold tier, and use no *Store. tier_packs.go has the states of a
// pack, tier_health.go those of the place, and tier_records.go their stored form. tier_serve.go has
// the loops: tier_upload.go uploads, tier_cool.go deletes local files, tier_doubt.go compares the
// place with the disk, tier_takein.go adopts unknown objects, tier_verify.go reads the place, and
// tier_delete.go frees it. tier_read.go reads blocks. After damage, tier_suspect.go makes writes
// wary, and tier_recheck.go asks for the lost blocks again.

// Tier keeps full packs in a place. It owns their objects and their states, and sends all
// requests. The local store owns the files and the index. The exported methods accept a nil Tier,
// which is that of a store without a place.
//
// Each field has at most one lock. An entry must also agree with the files and the index, so the
// tier decides and records a transition as one step, under local.lock. The local store calls the
// tier under that lock too. The tier therefore never calls local under a mutex of its own.
type Tier struct {
	// These never change after the start.
	opts   ColdOptions
	local  localStore
	store  *cold.Store
	logger *slog.Logger
	volume *disk.Volume // of the lists
	step   func()       // see Store.step
	// A deletion waits for so many rounds since the pack became empty, and since the last new token
	// of another disk. Both are RetiredRounds, except in tests.
	delay, quiet uint64
	ctx          context.Context
	stop         context.CancelFunc // called by close

	packs *packTable

	healthMu sync.RWMutex // guards health; no other lock is taken under it
	health   placeHealth

	// listing has an element during a listing or a deletion, which must not overlap. It is taken
	// before the lock of the local store.
	listing                      chan struct{}
	uploadNow, coolNow, probeNow chan struct{}
	changed                      syncs.Broadcast // a file has gone, or the health has changed
	recovered                    syncs.Broadcast // a doubt has ended

	reads, cacheHits, revivals atomic.Int64
	deleting, deleted          atomic.Int64 // local files; one leaves deleting after deleted has it
	waiting                    atomic.Int64 // writers that wait for the next deleted file
	returns                    atomic.Int64 // see ColdStatus.Returns

	suspicion suspicion
	rechecks  rechecks
}

// localStore is all that the tier may ask of the local store. Store implements it, and documents
// the methods.
type localStore interface {
	localFiles
	localBlocks
	localDamage
	localIndex
}

// localFiles gives the tier the files of packs.
type localFiles interface {
	lock() (s lockedStore, unlock func())
	lendFullPack(ctx context.Context, upload func(fullPack) error) (found bool, err error)
	removeFiles(number uint32, class Class) error
	newPackNumber() uint32
}

// localBlocks finds and moves the blocks of uploaded packs.
type localBlocks interface {
	currentCopies(listed []packEntry) ([]packEntry, error)
	keepLinksLocal(listed []packEntry) error
	moveSafely(blocks []blockCopy) error
	takeInBlocks(number uint32, listed []packEntry) (revived bool, err error)
}

// localDamage keeps the marks of damaged blocks.
type localDamage interface {
	markCopyDamaged(hash multihash.Multihash, at location, file string,
		cause error) (moved bool, err error)
	damagedCopies(after multihash.Multihash,
		limit int) (damaged []packEntry, next multihash.Multihash, err error)
	rescueBlock(context.Context, multihash.Multihash) (recheckResult, error)
}

// localIndex records losses, and the progress of the tier.
type localIndex interface {
	noteColdLoss(coldLoss)
	syncIndex() error
	readRecord(key byte, into any) error
	writeRecord(key byte, record any) error
}

// lockedStore is the local store between lock and unlock. No file, no index entry and no tierEntry
// changes meanwhile, except through the caller.
type lockedStore interface {
	// fileOf returns the record of a pack that has a local file.
	fileOf(number uint32) (record packRecord, exists bool)
	// fileBytes returns the bytes of the files of kept blocks, and the part that awaits its upload.
	fileBytes() (kept, waiting int64)
	// forgetFile makes the store forget the file of a pack, which stays on the disk.
	forgetFile(number uint32)
	// saveRecords stores the current records of some packs in the index.
	saveRecords(how *pebble.WriteOptions, numbers ...uint32) error
	// deleteRecords deletes the coldRecord of a pack, and its packRecord unless it has a file.
	deleteRecords(number uint32) error
}

// coldLoss is an event that voids earlier lookups of cold blocks.
type coldLoss struct {
	doubted      bool // cold blocks have ceased to count as copies
	absent, back int  // packs with live blocks that have become absent, and that have returned
	// discarded names a damaged object whose pack is uploaded again.
	discarded string
}

// openTier returns the tier of the store in o.Dir, without any pack. It sends no request.
func openTier(o Options, local localStore, step func()) (*Tier, error) {
	store, err := o.Cold.Place.Open(o.Dir)
	if err != nil {
		return nil, err
	}
	c := &Tier{opts: *o.Cold, local: local, store: store, logger: o.Logger, volume: o.Volume,
		step: step, delay: RetiredRounds, quiet: RetiredRounds, packs: newPackTable(),
		listing: make(chan struct{}, 1), uploadNow: make(chan struct{}, 1),
		coolNow: make(chan struct{}, 1), probeNow: make(chan struct{}, 1)}
	c.opts.Round = cmp.Or(c.opts.Round, cold.DefaultRound)
	c.opts.PackSize = cmp.Or(c.opts.PackSize, MaxPackSize)
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c, nil
}

// lifetime returns a context that ends when the tier is closed.
func (c *Tier) lifetime() context.Context { return c.ctx }

// The local store calls the methods below with or without a place, so they accept a nil receiver.

func (c *Tier) close() {
	if c != nil {
		c.stop()
		c.store.Close()
	}
}

// wake makes the loops look for packs to upload, and for files to delete.
func (c *Tier) wake() {
	if c != nil {
		syncs.Notify(c.uploadNow)
		syncs.Notify(c.coolNow)
	}
}

// entry returns the entry of a pack.
func (c *Tier) entry(number uint32) tierEntry {
	if c == nil {
		return tierEntry{number: number}
	}
	return c.packs.get(number)
}

// entryAt returns the entry of the pack that has a copy of a block. A cached copy takes no lock.
func (c *Tier) entryAt(at location) tierEntry {
	if at.class != Kept {
		return tierEntry{number: at.pack}
	}
	return c.entry(at.pack)
}

// isCold reports whether a copy of a block is in a pack without a file.
func (c *Tier) isCold(at location) bool { return c.entryAt(at).state.isCold() }

// numbersIn returns the packs in some states, oldest first.
func (c *Tier) numbersIn(states ...packState) []uint32 {
	if c == nil {
		return nil
	}
	return c.packs.numbersIn(states...)
}

func (c *Tier) sum() coldTotals {
	if c == nil {
		return coldTotals{}
	}
	return c.packs.sum()
}

// noteLive records the live bytes of a pack. The local store is locked.
func (c *Tier) noteLive(number uint32, live int64) {
	if c.entry(number).state.hasObject() {
		c.packs.change(number, func(e *tierEntry) { e.live = live })
	}
}

// endRetirement records that a new index has the swept blocks of a pack again. The local store is
// locked.
func (c *Tier) endRetirement(number uint32) {
	if c.entry(number).state.hasObject() {
		c.packs.change(number, func(e *tierEntry) { e.retiredAt = 0 })
	}
}

// noteFileGone ends a pack that had nothing but its file. The local store is locked.
func (c *Tier) noteFileGone(number uint32) {
	if state := c.entry(number).state; state == packUploading || state == packStaying {
		c.packs.become(number, packGone)
	}
}

// noteRevival counts an event that calls for a collection.
func (c *Tier) noteRevival() {
	if c.sum().packs > 0 {
		c.revivals.Add(1)
	}
}

// noteDeleted wakes the writers that wait for a local file to go.
func (c *Tier) noteDeleted() {
	if c != nil {
		c.deleted.Add(1)
		c.changed.Wake()
	}
}

func (c *Tier) deletedFiles() int64 {
	if c == nil {
		return 0
	}
	return c.deleted.Load()
}
