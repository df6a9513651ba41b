package packs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/loops"
)

// This is the only file that deletes objects. It waits for RetiredRounds twice over: since the pack
// became empty, for snapshots of this disk, and since the last sign of another disk with this
// store.

const (
	// coldWaste is the share of removed blocks from which an uploaded pack is rewritten.
	coldWaste = 0.5
	// roundsPerDay is the number of rounds between two rare steps.
	roundsPerDay = 24
)

// retire notes in which round cold packs have become empty.
func (c *Tier) retire(round uint64) error {
	outdated := c.packs.matching(func(e tierEntry) bool {
		return e.state.isCold() && (e.isEmptyCold() != (e.retiredAt != 0) || e.retiredAt > round+1)
	})
	s, unlock := c.local.lock()
	defer unlock()
	var changed []uint32
	for _, was := range outdated {
		if !c.packs.get(was.number).state.isCold() {
			continue
		}
		c.packs.change(was.number, func(e *tierEntry) {
			e.retiredAt = 0
			if e.isEmptyCold() {
				e.retiredAt = round + 1
			}
		})
		changed = append(changed, was.number)
	}
	return s.saveRecords(pebble.NoSync, changed...)
}

// deleteRetired deletes the objects that no disk needs any more.
func (c *Tier) deleteRetired(ctx context.Context) error {
	rounds := c.store.Rounds()
	if err := c.retire(rounds.Count); err != nil || rounds.Quiet < c.quiet {
		return err
	}
	if err := c.store.RemoveForeign(ctx); err != nil {
		return err
	}
	due := func(e tierEntry) bool {
		return e.isEmptyCold() && e.retiredAt != 0 && e.retiredAt+c.delay <= rounds.Count+1
	}
	daily := rounds.Count%roundsPerDay == 0
	var names []string
	if daily { // the bucket may have refused them
		names = c.packs.doomedNames()
	}
	for _, e := range c.packs.matching(due) {
		name, err := c.doom(ctx, e.number, due)
		if err != nil {
			return fmt.Errorf("delete pack %d: %w", e.number, err)
		}
		if name != "" {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if err := c.deleteObject(ctx, name); err != nil && !errors.Is(err, folder.ErrLocked) {
			return err
		}
	}
	if daily {
		return c.deleteLeftovers(ctx)
	}
	return nil
}

// doom makes sure that nothing will point into a pack again, and returns the name of its object. It
// returns "" if the pack is no longer due.
func (c *Tier) doom(ctx context.Context, number uint32,
	due func(tierEntry) bool) (name string, err error) {
	loops.Of(ctx).Advance()
	blocks, err := c.listedBlocks(ctx, number)
	if err == nil {
		blocks, err = c.local.currentCopies(blocks)
	}
	if err == nil && len(blocks) > 0 {
		c.logger.Warn("a retired pack is still in use, and stays", "pack", number)
		return "", nil
	}
	if err == nil {
		err = c.local.syncIndex()
	}
	if err != nil {
		return "", err
	}
	c.step()
	// Only a rebuild of the index can have revived a block meanwhile, and that ends the retirement.
	return c.doomObject(number, due)
}

// doomObject forgets the object of a pack that still matches, and returns its name, or "". The
// object will be deleted, and no listing takes it in meanwhile.
func (c *Tier) doomObject(number uint32,
	matches func(tierEntry) bool) (name string, err error) {
	err = c.forgetObject(number, matches, func(o *object, list string) error {
		name = o.name
		if err := os.Rename(list, c.doomedPath(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		c.packs.addDoomed(name)
		return nil
	})
	return name, err
}

// discardObject dooms a damaged object if its pack has a file, which is then uploaded again. That
// needs no delay: the earlier snapshots of this disk have the file too.
func (c *Tier) discardObject(number uint32, o *object) error {
	name, err := c.doomObject(number, func(e tierEntry) bool {
		return e.object == o && e.state == packUploaded
	})
	if name != "" && err == nil {
		c.local.noteColdLoss(coldLoss{discarded: c.store.Describe(name)})
		c.wake()
	}
	return err
}

func (c *Tier) doomedPath(name string) string {
	return filepath.Join(c.store.Dir(), name+doomedSuffix)
}

// deleteObject deletes a doomed object.
func (c *Tier) deleteObject(ctx context.Context, name string) error {
	loops.Of(ctx).Advance()
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.volume.Sync(func() error { return disk.SyncDir(c.store.Dir()) }); err != nil {
		return err
	}
	c.step()
	if err := c.store.Remove(ctx, name); err != nil {
		return err
	}
	c.step()
	if err := os.Remove(c.doomedPath(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.packs.removeDoomed(name)
	return nil
}

// deleteLeftovers deletes what interrupted uploads have left: lists without a pack.
func (c *Tier) deleteLeftovers(ctx context.Context) error {
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	lists, err := c.store.Lists(ctx)
	if err != nil {
		return err
	}
	known := c.packs.knownNames()
	for _, name := range slices.AppendSeq(lists.Partial, maps.Keys(lists.Objects)) {
		if known[name] {
			continue
		}
		_, err := c.store.Stat(ctx, name) // the next listing takes a pack in
		if errors.Is(err, fs.ErrNotExist) {
			err = c.store.RemoveLeftovers(ctx, name)
		}
		if err != nil && !errors.Is(err, folder.ErrLocked) {
			return err
		}
	}
	return nil
}

// rewriteWasteful moves the live blocks out of the cold packs that are half waste. New packs take
// them, and are uploaded in turn. It stops at a deadline, or when the disk is short of space.
func (c *Tier) rewriteWasteful(ctx context.Context, deadline time.Time) error {
	wasteful := func(e tierEntry) bool { return e.isNeededCold() && e.wastes(coldWaste) }
	stopped := false
	return eachObject(ctx, c.packs.matching(wasteful), func(e tierEntry) error {
		if stopped = stopped || !c.awaitRoomForPack(ctx); stopped {
			return nil
		}
		intact, err := c.downloadCurrent(ctx, e.number)
		if err == nil {
			err = c.local.moveSafely(intact)
		}
		if err != nil {
			return fmt.Errorf("free space of pack %d: %w", e.number, err)
		}
		stopped = time.Now().After(deadline)
		return nil
	})
}

// awaitRoomForPack reports whether the disk takes a pack. It waits for uploads like a writer.
func (c *Tier) awaitRoomForPack(ctx context.Context) bool {
	for {
		deleted := c.deletedFiles()
		free, err := c.opts.DiskFree()
		if err != nil || free >= c.opts.PackSize {
			return err == nil
		}
		if !c.awaitDisk(ctx, deleted) {
			return false
		}
	}
}
