package packs

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// Verify adds to Store.Verify what only a place has: it lists the packs, tries damaged blocks
// again, and reads all objects of a bucket, also those of local packs. It calls report after each
// pack.
func (c *Tier) Verify(ctx context.Context, report func(Progress)) error {
	if c == nil {
		return nil
	}
	if err := c.list(ctx); err != nil {
		return cannotRead(ctx, err)
	}
	rescueErr := c.recheckAllBlocks(ctx)
	// Store.Verify has read a directory, but not the objects that have returned since.
	if c.opts.Place.IsDirectory() && c.suspicion.current() != storeSuspect && c.store.Watched() {
		return cmp.Or(rescueErr, c.settle())
	}
	all := c.packs.matching(tierEntry.hasLiveObject)
	var at Progress
	for _, e := range all {
		at.Total += e.object.size
	}
	return cmp.Or(c.verifyObjects(ctx, all, at, report), rescueErr, c.settle())
}

// verifiedWithDisk returns the packs whose objects Store.Verify reads. A bucket is read only on
// request. c may be nil.
func (c *Tier) verifiedWithDisk() []tierEntry {
	if c == nil || !c.opts.Place.IsDirectory() {
		return nil
	}
	return c.packs.matching(tierEntry.hasLiveObject)
}

// verifyObjects verifies all objects with live blocks, and continues a progress.
func (c *Tier) verifyObjects(ctx context.Context, all []tierEntry, at Progress,
	report func(Progress)) error {
	err := eachObject(ctx, all, func(e tierEntry) error {
		_, err := c.downloadCurrent(ctx, e.number)
		if err == nil {
			c.noteRead(e.object)
		}
		at.Checked += e.object.size
		report(at)
		return err
	})
	if err != nil {
		return err
	}
	c.noteAllRead()
	if err := c.store.MarkWatched(); err != nil { // a full disk must not fail its check
		c.logger.Warn("cannot record the check of the cold store", "error", err)
	}
	return nil
}

// eachObject calls f for some cold packs or blocks, and returns the first error. A few unreadable
// objects do not hold up the others.
func eachObject[T any](ctx context.Context, all []T, f func(T) error) (first error) {
	const maxInARow = 8
	inARow := 0
	for _, p := range all {
		loops.Of(ctx).Advance()
		err := f(p)
		if inARow++; err == nil {
			inARow = 0
		}
		first = cmp.Or(first, err)
		if err != nil && !errors.Is(err, ErrCannotRead) || inARow == maxInARow {
			break
		}
	}
	return first
}

// undamagedBlocks returns the current, undamaged copies in an uploaded pack, and its object.
func (c *Tier) undamagedBlocks(ctx context.Context,
	number uint32) (*object, []packEntry, error) {
	o := c.packs.get(number).object
	if o == nil { // it was discarded; listedBlocks might see the next upload already
		return nil, nil, nil
	}
	blocks, err := c.listedBlocks(ctx, number)
	if err == nil {
		blocks, err = c.local.currentCopies(blocks)
	}
	return o, slices.DeleteFunc(blocks, func(f packEntry) bool { return f.at.damaged }), err
}

// downloadCurrent returns the intact blocks that the index has in an object, with one request. It
// handles the others as readObject does.
func (c *Tier) downloadCurrent(ctx context.Context,
	number uint32) (intact []blockCopy, err error) {
	o, blocks, err := c.undamagedBlocks(ctx, number)
	if err != nil || len(blocks) == 0 {
		return nil, err
	}
	content, err := c.store.Download(ctx, o.name, o.size)
	if err != nil {
		c.listIfChanged(o, err)
		return nil, cannotRead(ctx, err)
	}
	for _, f := range blocks {
		if c.packs.get(number).object != o { // it was discarded
			break
		}
		data, ok := blockIn(content, f.at)
		if !ok {
			data, err = c.readObject(ctx, o, f)
		}
		if ok || err == nil {
			intact = append(intact, blockCopy{f, data})
		} else if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	return intact, nil
}

// sample reads one block of a random object.
func (c *Tier) sample(ctx context.Context) error {
	all := c.packs.matching(tierEntry.hasLiveObject)
	if len(all) == 0 {
		return nil
	}
	o, blocks, err := c.undamagedBlocks(ctx, all[rand.N(len(all))].number)
	if err != nil || len(blocks) == 0 {
		return err
	}
	if _, err := c.readObject(ctx, o, blocks[rand.N(len(blocks))]); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// scrubDirectory verifies the share of a round of the objects, so that all take a period. It
// spreads the reads over a quarter of the round.
func (c *Tier) scrubDirectory(ctx context.Context, period time.Duration) error {
	all, round := c.packs.matching(tierEntry.hasLiveObject), c.opts.Round
	if period == 0 || len(all) == 0 || !c.opts.Place.IsDirectory() {
		return nil
	}
	var last uint32
	if err := c.local.readRecord(keySampled, &last); err != nil {
		return err
	}
	next := max(0, slices.IndexFunc(all, func(e tierEntry) bool { return e.number > last }))
	share := float64(len(all)) * float64(round) / float64(period)
	count := min(len(all), int(share+rand.Float64()))
	return eachObject(ctx, slices.Concat(all[next:], all[:next])[:count], func(e tierEntry) error {
		defer syncs.Sleep(ctx, round/4/time.Duration(count))
		_, err := c.downloadCurrent(ctx, e.number)
		return cmp.Or(c.local.writeRecord(keySampled, e.number), err)
	})
}
