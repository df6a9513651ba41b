package packs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// readBlock is readObject for a reader of a cold block, and counts it.
func (c *Tier) readBlock(ctx context.Context, o *object, f packEntry) ([]byte, error) {
	c.reads.Add(1)
	return c.readObject(ctx, o, f)
}

// noteCacheHit counts a read of a cold block that its copy in the cache has served.
func (c *Tier) noteCacheHit() {
	c.reads.Add(1)
	c.cacheHits.Add(1)
}

// readIntact reads a block from the object of its pack, and reports whether that has it intact. It
// marks nothing.
func (c *Tier) readIntact(ctx context.Context, at location) (data []byte, ok bool, err error) {
	e := c.entryAt(at)
	if !e.state.hasObject() || e.state == packAbsent {
		return nil, false, nil
	}
	data, _, err = c.store.ReadNow(ctx, e.object.rangeOf(at))
	if err != nil || checksum(data) != at.sum {
		return nil, false, err
	}
	return data, true, nil
}

// takesHints reports whether reads ahead may succeed. c may be nil.
func (c *Tier) takesHints() bool { return c != nil && c.currentHealth().state != placeDown }

// hint begins to fetch a range for a read that will follow soon.
func (c *Tier) hint(r cold.Range) { c.store.Hint(r) }

func (o *object) rangeOf(at location) cold.Range {
	return cold.Range{Name: o.name, Offset: at.offset, Length: at.length}
}

// readObject reads a block from the place. If the object is damaged there, it returns ErrNotFound.
// That takes two wrong answers, and a right one between them.
func (c *Tier) readObject(ctx context.Context, o *object, f packEntry) ([]byte, error) {
	if h := c.currentHealth(); h.state == placeDown { // the reader can ask another member at once
		return nil, cannotRead(ctx, h.probeFailure)
	}
	data, err := c.store.Read(ctx, o.rangeOf(f.at))
	if err == nil && checksum(data) != f.at.sum {
		if err = c.checkAnswers(ctx, o); err == nil {
			data, _, err = c.store.ReadNow(ctx, o.rangeOf(f.at))
		}
	}
	if err != nil {
		if c.listIfChanged(o, err); ctx.Err() == nil {
			c.probeSoon() // until an outage is known, each read waits for its deadline
		}
		return nil, cannotRead(ctx, err)
	}
	if checksum(data) != f.at.sum {
		return nil, cmp.Or(c.handleDamage(o, f), ErrNotFound)
	}
	if len(data) > 0 {
		o.noteSeen()
	}
	return data, nil
}

// errWrongBytes reports an answer that is not the content of an object.
var errWrongBytes = errors.New("the place sends wrong bytes; check any proxy before it, or " +
	"delete the object if it is damaged")

// checkAnswers returns nil unless the place sends wrong bytes for everything. It reads the header
// of an object. If that is wrong, it tries the object's list, and the header of another.
func (c *Tier) checkAnswers(ctx context.Context, o *object) error {
	err := c.readHeader(ctx, o)
	if !errors.Is(err, errWrongBytes) {
		return err
	}
	if c.isListRight(ctx, o) {
		return nil
	}
	for _, other := range c.packs.someLiveObjects(2) {
		if other != o {
			return c.readHeader(ctx, other)
		}
	}
	return err
}

// isListRight reports whether the place sends the first bytes of an object's list rightly. Wrong
// headers are then damage, even in all objects.
func (c *Tier) isListRight(ctx context.Context, o *object) bool {
	want := coldListMagic[1:] // see readHeader
	head, err := c.store.ReadInList(ctx, o.rangeOf(location{offset: 1, length: uint32(len(want))}))
	return err == nil && string(head) == want
}

// readHeader reads the first bytes of an object, which are the same in all packs. It skips one, so
// that a proxy that ignores ranges fails here as it does for blocks.
func (c *Tier) readHeader(ctx context.Context, o *object) error {
	want := header[1:]
	data, _, err := c.store.ReadNow(ctx, o.rangeOf(location{offset: 1, length: uint32(len(want))}))
	if err == nil && string(data) != want {
		return fmt.Errorf("read %s: %w", c.store.Describe(o.name), errWrongBytes)
	}
	return err
}

// handleDamage handles a damaged block in an object. A pack that has its file is uploaded again. In
// a cold one the block is marked.
func (c *Tier) handleDamage(o *object, f packEntry) error {
	c.noteDamage(o)
	if err := c.discardObject(f.at.pack, o); err != nil {
		return err
	}
	if e := c.packs.get(f.at.pack); e.object != o || !e.state.isCold() {
		return nil
	}
	c.recheckLater(f)
	_, err := c.local.markCopyDamaged(f.hash, f.at, c.store.Describe(o.name), errDamaged)
	return err
}

// cannotRead returns the error for a failed request. It keeps only the text of the cause, which a
// caller might take for a missing file or a full disk of its own.
func cannotRead(ctx context.Context, cause error) error {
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

// listIfChanged handles the error of a request for an object. If that may be gone, nothing relies
// on it until it is seen again.
func (c *Tier) listIfChanged(o *object, err error) {
	if isChanged(err) {
		o.seen.Store(nil)
		c.listSoon()
	}
}

func (c *Tier) listSoon() {
	c.setHealth(func(h *placeHealth) { h.listingDue = true })
	c.probeSoon()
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
func (c *Tier) confirm(o *object) bool {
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
		c.listIfChanged(o, err)
		return false
	}
	o.noteSeen()
	return true
}
