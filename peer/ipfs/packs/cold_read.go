package packs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// readCold returns a block of a cold pack, from its copy in the cache or from the place. It holds
// no lock meanwhile.
func (s *Store) readCold(ctx context.Context, f packEntry, o ReadOptions) ([]byte, error) {
	state := s.cold.stateOf(f.at)
	if f.at.damaged || state.absent || state.object == nil {
		return nil, ErrNotFound
	}
	if !o.FromPlace {
		if data, ok := s.readCopy(o.Buffer, f); ok {
			s.cold.reads.Add(1)
			s.cold.cacheHits.Add(1)
			return data, nil
		}
	}
	if o.LocalOnly {
		return nil, ErrCold
	}
	s.cold.reads.Add(1)
	data, err := s.readObject(ctx, state.object, f)
	if err != nil {
		return nil, err
	}
	// Both are best efforts: the next read finds the block in the place again.
	if mayHaveLinks(f.at.codec, data) { // as after a rebuild, or in a pack that was taken in
		if free, _ := s.cold.opts.DiskFree(); free > 0 {
			_ = s.moveSafely([]blockCopy{{f, data}})
		}
	} else if o.CacheCold && (s.opts.Admit == nil || s.opts.Admit(Cached, int64(len(data))) == nil) {
		_ = s.putCopy(Block{Hash: f.hash, Codec: f.at.codec, Data: data}, f.at.sum)
	}
	return data, nil
}

func (o *object) rangeOf(at location) cold.Range {
	return cold.Range{Name: o.name, Offset: at.offset, Length: at.length}
}

// readObject reads a block from the place. If two requests return wrong bytes, it marks the block
// as damaged, and returns ErrNotFound.
func (s *Store) readObject(ctx context.Context, o *object, f packEntry) ([]byte, error) {
	c := s.cold
	if h := c.currentHealth(); h.state == placeDown { // the reader can ask another member at once
		return nil, c.cannotRead(ctx, h.probeFailure)
	}
	data, err := c.store.Read(ctx, o.rangeOf(f.at))
	if err == nil && checksum(data) != f.at.sum {
		data, _, err = c.store.ReadNow(ctx, o.rangeOf(f.at))
	}
	if err != nil {
		if c.listIfChanged(err); ctx.Err() == nil {
			syncs.Notify(c.probeNow) // until an outage is known, each read waits for its deadline
		}
		return nil, c.cannotRead(ctx, err)
	}
	if checksum(data) != f.at.sum {
		if _, err := s.markCopyDamaged(f.hash, f.at, c.store.Describe(o.name), errDamaged); err != nil {
			return nil, err
		}
		return nil, ErrNotFound
	}
	if len(data) > 0 {
		o.noteSeen()
	}
	return data, nil
}

// cannotRead returns the error for a failed request. It keeps only the text of the cause, which a
// caller might take for a missing file or a full disk of its own.
func (c *coldPacks) cannotRead(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w: %s", ErrCannotRead, cause.Error())
}

// isChanged reports whether an error shows that an object is gone or archived. Only a listing can
// tell that from a missing bucket or volume.
func isChanged(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, folder.ErrArchived)
}

func (c *coldPacks) listIfChanged(err error) {
	if isChanged(err) {
		c.setHealth(func(h *placeHealth) { h.listingDue = true })
		syncs.Notify(c.probeNow)
	}
}

// seenFor is how long a write relies on an object without asking for it again.
const seenFor = time.Minute

func (o *object) noteSeen() {
	now := time.Now()
	o.seen.Store(&now)
}

func (o *object) wasSeen() bool {
	seen := o.seen.Load()
	return seen != nil && time.Since(*seen) < seenFor
}

// askTimeout bounds how long a write waits to learn whether it must store a block again.
const askTimeout = 2 * time.Second

// confirm reports whether a write may rely on an object. It asks the place at most once a minute.
func (c *coldPacks) confirm(o *object) bool {
	o.asking.Lock()
	defer o.asking.Unlock()
	h := c.currentHealth()
	if !h.trusted() || o.wasSeen() || time.Since(h.unanswered) < c.retryEvery() {
		return h.trusted() && o.wasSeen()
	}
	ctx, cancel := context.WithTimeout(c.ctx, askTimeout)
	defer cancel()
	file, err := c.store.Stat(ctx, o.name)
	if err == nil && (file.Size != o.size || file.Archived) {
		err = fs.ErrNotExist
	}
	if err != nil {
		c.setHealth(func(h *placeHealth) { h.unanswered = time.Now() })
		c.listIfChanged(err)
		return false
	}
	o.noteSeen()
	return true
}

// coldRange returns the range that a read of a block would request.
func (s *Store) coldRange(hash multihash.Multihash) (r cold.Range, ok bool) {
	if s.cold.sum().cold == 0 {
		return r, false
	}
	at, err := s.find(hash)
	state := s.cold.stateOf(at)
	if err != nil || at.damaged || !state.cold || state.absent {
		return r, false
	}
	_, cached := s.findCopy(packEntry{hash, at})
	return state.object.rangeOf(at), !cached
}

// ColdSize reports whether a read of a block would need a request to the place, and the block's
// size in that case.
func (s *Store) ColdSize(hash multihash.Multihash) (size int, cold bool) {
	if r, ok := s.coldRange(hash); ok {
		return int(r.Length), true
	}
	return 0, false
}

// Hint begins to fetch those blocks that are cold, for reads that will follow soon. It does not
// wait for the place.
func (s *Store) Hint(hashes ...multihash.Multihash) {
	if s.cold == nil || s.cold.currentHealth().state == placeDown {
		return
	}
	for _, hash := range hashes {
		if r, ok := s.coldRange(hash); ok {
			s.cold.store.Hint(r)
		}
	}
}

// The index has one location for a hash. The copy of a cold block in the cache therefore has a
// second key, which is used only after a lookup of the first. Such copies do not count as live, so
// a collection frees them like other cached blocks.

func copyKey(hash multihash.Multihash) []byte { return append([]byte{keyCopy}, hash...) }

func (s *Store) findCopy(of packEntry) (at location, found bool) {
	err := s.read(func(db *database.DB) (err error) {
		at, err = lookUpKey(db, copyKey(of.hash))
		return err
	})
	return at, err == nil && at.sum == of.at.sum
}

// readCopy reads the copy of a cold block in the cache. It forgets an unreadable one.
func (s *Store) readCopy(buffer []byte, of packEntry) (data []byte, ok bool) {
	at, found := s.findCopy(of)
	if !found {
		return nil, false
	}
	data, err := s.readBlock(buffer, at)
	if err != nil {
		_ = s.dropCopies(packEntry{of.hash, at}) // the next read tries again
	}
	return data, err == nil
}

// putCopy stores a cold block in the cache.
func (s *Store) putCopy(block Block, sum uint32) error {
	err := s.edit(func(b batch) error {
		if _, err := lookUpKey(b.db, copyKey(block.Hash)); !errors.Is(err, ErrNotFound) {
			return err
		}
		_, at, err := b.write(lane(Cached), block, sum)
		if err != nil {
			return err
		}
		return b.Set(copyKey(block.Hash), at.encode(), nil)
	})
	if err != nil {
		return err
	}
	return s.syncEarly()
}

// dropCopies forgets those of some stored blocks that are copies of cold ones.
func (s *Store) dropCopies(blocks ...packEntry) error {
	if s.cold == nil || blocks[0].at.class != Cached {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *database.DB) error {
		for _, f := range blocks {
			at, err := lookUpKey(db, copyKey(f.hash))
			if err == nil && at.sameCopy(f.at) {
				err = db.Delete(copyKey(f.hash), pebble.NoSync)
			}
			if err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
		}
		return nil
	})
}
