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
func (s *Store) retire(round uint64) error {
	outdated := func(p *pack) bool {
		at := p.object.retiredAt
		return p.object.cold && (p.live <= 0 != (at != 0) || at > round+1)
	}
	all := s.cold.matching(outdated)
	s.mu.Lock()
	defer s.mu.Unlock()
	all = slices.DeleteFunc(all, func(p *pack) bool { return p.object == nil })
	for _, p := range all {
		s.cold.update(p, func() {
			if p.object.retiredAt = 0; p.live <= 0 {
				p.object.retiredAt = round + 1
			}
		})
	}
	return s.saveRecords(pebble.NoSync, all...)
}

// deleteRetired deletes the objects that no disk needs any more.
func (s *Store) deleteRetired(ctx context.Context) error {
	c := s.cold
	rounds := c.store.Rounds()
	if err := s.retire(rounds.Count); err != nil || rounds.Quiet < c.quiet {
		return err
	}
	if err := c.store.RemoveForeign(ctx); err != nil {
		return err
	}
	due := func(p *pack) bool {
		at := p.object.retiredAt
		return p.object.cold && p.live <= 0 && at != 0 && at+c.delay <= rounds.Count+1
	}
	daily := rounds.Count%roundsPerDay == 0
	var names []string
	if daily { // the bucket may have refused them
		c.mu.RLock()
		names = slices.Collect(maps.Keys(c.doomed))
		c.mu.RUnlock()
	}
	for _, p := range c.matching(due) {
		name, err := s.doom(ctx, p, due)
		if err != nil {
			return fmt.Errorf("delete pack %d: %w", p.number, err)
		}
		if name != "" {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if err := s.deleteObject(ctx, name); err != nil && !errors.Is(err, folder.ErrLocked) {
			return err
		}
	}
	if daily {
		return s.deleteLeftovers(ctx)
	}
	return nil
}

// doom makes sure that nothing will point into a pack again, and returns the name of its object. It
// returns "" if the pack is no longer due.
func (s *Store) doom(ctx context.Context, p *pack, due func(*pack) bool) (name string, err error) {
	loops.Of(ctx).Advance()
	blocks, err := s.listedBlocks(ctx, p)
	if err == nil {
		blocks, err = s.currentCopies(blocks)
	}
	if err == nil && len(blocks) > 0 {
		s.opts.Logger.Warn("a retired pack is still in use, and stays", "pack", p.number)
		return "", nil
	}
	if err == nil {
		err = s.syncIndex()
	}
	if err != nil {
		return "", err
	}
	s.step()
	// Only a rebuild of the index can have revived a block meanwhile, and that ends the retirement.
	err = s.forgetObject(p, due, func(list string) error {
		name = p.object.name
		if err := os.Rename(list, s.doomedPath(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		s.cold.mu.Lock()
		defer s.cold.mu.Unlock()
		s.cold.doomed[name] = true
		return nil
	})
	return name, err
}

func (s *Store) doomedPath(name string) string {
	return filepath.Join(s.cold.store.Dir(), name+doomedSuffix)
}

// deleteObject deletes a doomed object.
func (s *Store) deleteObject(ctx context.Context, name string) error {
	c := s.cold
	loops.Of(ctx).Advance()
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := s.opts.Volume.Sync(func() error { return disk.SyncDir(c.store.Dir()) }); err != nil {
		return err
	}
	s.step()
	if err := c.store.Remove(ctx, name); err != nil {
		return err
	}
	s.step()
	if err := os.Remove(s.doomedPath(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.doomed, name)
	return nil
}

// deleteLeftovers deletes what interrupted uploads have left: lists without a pack.
func (s *Store) deleteLeftovers(ctx context.Context) error {
	c := s.cold
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	lists, err := c.store.Lists(ctx)
	if err != nil {
		return err
	}
	known := s.knownNames()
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
func (s *Store) rewriteWasteful(ctx context.Context, deadline time.Time) error {
	wasteful := func(p *pack) bool { return p.isNeededCold() && p.wastes(coldWaste) }
	stopped := false
	return eachObject(ctx, s.cold.matching(wasteful), func(p *pack) error {
		if stopped = stopped || !s.awaitRoomForPack(ctx); stopped {
			return nil
		}
		intact, err := s.downloadCurrent(ctx, p)
		if err == nil {
			err = s.moveSafely(intact)
		}
		if err != nil {
			return fmt.Errorf("free space of pack %d: %w", p.number, err)
		}
		stopped = time.Now().After(deadline)
		return nil
	})
}

// awaitRoomForPack reports whether the disk takes a pack. It waits for uploads like a writer.
func (s *Store) awaitRoomForPack(ctx context.Context) bool {
	for {
		deleted := s.cold.deletedFiles()
		free, err := s.cold.opts.DiskFree()
		if err != nil || free >= s.fullAt {
			return err == nil
		}
		if !s.awaitDisk(ctx, deleted) {
			return false
		}
	}
}
