package packs

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// A full pack of kept blocks is uploaded to a place, and is cold once its local file has gone. The
// index keeps its entries, and Store.packs forgets it.
//
// This file has the state in memory, and cold_open.go that on the disk. cold_serve.go has the
// loops: cold_upload.go uploads, cold_cool.go deletes local files, cold_doubt.go compares the place
// with the disk, cold_takein.go adopts unknown objects, cold_verify.go reads the place, and
// cold_delete.go frees it. cold_read.go reads blocks, and cold_move.go brings them back to the
// disk.

// RetiredRounds is the number of hourly rounds for which the place keeps an empty pack. That is
// eight days, because snapshots of disks last seven.
const RetiredRounds = 192

var (
	// ErrCannotRead reports that the place has failed, or is in doubt. It says nothing about a block.
	// It is an ErrUnreachable too.
	ErrCannotRead error = cannotReadError{}
	// ErrCold refuses a read that would need the place.
	ErrCold = errors.New("the block is in a cold pack")
	// ErrPlaceFull is the part of an error of Options.Admit that tells a write not to wait for
	// uploads.
	ErrPlaceFull = errors.New("the cold place is full")
)

type cannotReadError struct{}

func (cannotReadError) Error() string        { return "cannot read from the cold place" }
func (cannotReadError) Is(target error) bool { return target == ErrUnreachable }
func (cannotReadError) HTTPStatus() int      { return http.StatusServiceUnavailable }

// ColdOptions configure the cold packs of a store.
type ColdOptions struct {
	Place *cold.Place
	// Round is the time between two listings; 0: an hour. All other periods follow it.
	Round time.Duration
	// PackSize is the length of a full pack; 0: MaxPackSize.
	PackSize int64
	// DiskFree returns how many more bytes of kept blocks the disk takes.
	DiskFree func() (int64, error)
}

// object is the uploaded copy of a pack.
type object struct {
	name string
	size int64

	// A change of these fields needs both Store.mu and coldPacks.mu, see update.
	cold      bool // the pack has no local file
	absent    bool // the last listing has missed the object; only a cold pack is absent
	listBytes int64
	retiredAt uint64 // one more than the round that has found the pack empty; 0: it is in use

	seen   atomic.Pointer[time.Time] // when the place last had it
	asking sync.Mutex                // held by the one caller that asks for it
}

func (p *pack) isCold() bool { return p.object != nil && p.object.cold }

// isNeededCold reports whether the place has the only copy of some blocks of a pack.
func (p *pack) isNeededCold() bool { return p.isCold() && p.live > 0 && !p.object.absent }

// coldPacks is the state of a store's uploaded packs. The methods that Store calls for every block
// accept a nil receiver.
type coldPacks struct {
	opts  ColdOptions
	store *cold.Store
	// A deletion waits for so many rounds since the pack became empty, and since the last new token
	// of another disk. Both are RetiredRounds, except in tests.
	delay, quiet uint64
	ctx          context.Context
	stop         context.CancelFunc // called by Close

	uploadNow, coolNow, probeNow chan struct{}
	// listing has an element during a listing or a deletion, which must not overlap.
	listing chan struct{}
	buffers sync.Pool // of *[]byte, for whole packs

	reads, cacheHits, revivals atomic.Int64
	deleted, waiting           atomic.Int64    // local files; writers that wait for the next
	changed                    syncs.Broadcast // a file has gone, or the health has changed
	recovered                  syncs.Broadcast // a doubt has ended

	deleting   int                 // files that are being deleted; Store.mu guards it
	lastRescue multihash.Multihash // where rescueSome continues

	mu     sync.RWMutex     // follows Store.mu
	packs  map[uint32]*pack // with an object; a change needs Store.mu too
	doomed map[string]bool  // the names of the objects whose deletion has begun
	totals coldTotals
	health placeHealth
}

// coldTotals are running totals over all uploaded packs.
type coldTotals struct {
	packs, bytes, live, listBytes int64
	cold, coldLive                int64 // of the packs without a local file
	absent                        int64 // absent packs with live blocks
	retired                       int64 // bytes of empty cold packs
}

func (t *coldTotals) add(p *pack, sign int64) {
	o, live := p.object, max(p.live, 0)
	if o == nil {
		return
	}
	t.listBytes += sign * o.listBytes
	if o.cold {
		t.cold += sign
	}
	if o.absent {
		t.absent += sign * min(live, 1)
		return
	}
	t.packs += sign
	t.bytes += sign * o.size
	t.live += sign * live
	if o.cold {
		t.coldLive += sign * live
	}
	if o.cold && live == 0 {
		t.retired += sign * o.size
	}
}

func newColdPacks(o ColdOptions, store *cold.Store) *coldPacks {
	o.Round = cmp.Or(o.Round, time.Hour)
	c := &coldPacks{opts: o, store: store, delay: RetiredRounds, quiet: RetiredRounds,
		packs: make(map[uint32]*pack), doomed: make(map[string]bool), listing: make(chan struct{}, 1),
		uploadNow: make(chan struct{}, 1), coolNow: make(chan struct{}, 1),
		probeNow: make(chan struct{}, 1)}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c
}

func (c *coldPacks) close() {
	if c != nil {
		c.stop()
		c.store.Close()
	}
}

// wake makes the loops look for packs to upload, and for files to delete.
func (c *coldPacks) wake() {
	if c != nil {
		syncs.Notify(c.uploadNow)
		syncs.Notify(c.coolNow)
	}
}

func (c *coldPacks) noteRevival() {
	if c.sum().packs > 0 {
		c.revivals.Add(1)
	}
}

// update lets change alter a pack or its object, and keeps the totals right. The caller holds
// Store.mu.
func (c *coldPacks) update(p *pack, change func()) {
	if c == nil {
		change()
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.totals.add(p, -1)
	change()
	c.totals.add(p, 1)
	if p.object != nil {
		c.packs[p.number] = p
	} else {
		delete(c.packs, p.number)
	}
}

func (c *coldPacks) sum() coldTotals {
	if c == nil {
		return coldTotals{}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.totals
}

// matching returns the matching uploaded packs, oldest first.
func (c *coldPacks) matching(matches func(*pack) bool) (all []*pack) {
	if c == nil {
		return nil
	}
	c.mu.RLock()
	for _, p := range c.packs {
		if matches(p) {
			all = append(all, p)
		}
	}
	c.mu.RUnlock()
	slices.SortFunc(all, byNumber)
	return all
}

// objectState is the state of a pack's object at one instant. It is zero without an object.
type objectState struct {
	object       *object
	cold, absent bool
}

// stateOf returns the state of the object that has a copy.
func (c *coldPacks) stateOf(at location) objectState {
	if c == nil || at.class != Kept {
		return objectState{}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	p := c.packs[at.pack]
	if p == nil {
		return objectState{}
	}
	return objectState{p.object, p.object.cold, p.object.absent}
}

// objectOf returns the object of a pack, or nil.
func (c *coldPacks) objectOf(p *pack) *object { return c.stateOf(location{pack: p.number}).object }

// packOf returns a local or cold pack, or nil. The caller holds mu.
func (s *Store) packOf(number uint32) *pack {
	if p := s.packs[number]; p != nil || s.cold == nil {
		return p
	}
	return s.cold.packs[number]
}

// HasCold reports whether the store has a place.
func (s *Store) HasCold() bool { return s.cold != nil }

// HasAbsent reports whether the place has lost packs whose blocks are not stored again yet.
func (s *Store) HasAbsent() bool { return s.cold.sum().absent > 0 }
