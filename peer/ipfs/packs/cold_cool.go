package packs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// This file deletes the local files of uploaded packs, and lets writers wait for that.

// errExpires keeps the local files while the bucket would delete their objects.
var errExpires = errors.New("the bucket has a rule that deletes objects after a time, so all " +
	"packs stay on the disk; remove that rule, or limit it to old versions")

// uploadedFiles returns the uploaded packs that still have a local file, oldest first.
func (s *Store) uploadedFiles() []*pack {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*pack
	for _, p := range s.packs {
		if p.object != nil {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, byNumber)
	return all
}

// coolNext deletes the oldest uploaded file, if kept blocks take half of the disk's space or a
// writer waits. It reports whether there was one.
func (s *Store) coolNext(ctx context.Context) (bool, error) {
	free, err := s.cold.opts.DiskFree()
	if err != nil {
		return false, err
	}
	all := s.uploadedFiles()
	if len(all) == 0 || s.Stats().Kept <= free && s.cold.waiting.Load() == 0 {
		return false, nil
	}
	if err := s.cool(ctx, all[0]); err != nil {
		return true, fmt.Errorf("delete the local file of pack %d: %w", all[0].number, err)
	}
	return true, nil
}

// cool makes a pack cold.
func (s *Store) cool(ctx context.Context, p *pack) error {
	o := s.cold.objectOf(p)
	listed, err := s.listedBlocks(ctx, p)
	if err != nil || o == nil {
		return err
	}
	if err := s.readBack(ctx, o, listed); err != nil {
		return err
	}
	current, err := s.currentCopies(withLinks(listed))
	if err == nil {
		err = s.moveLocal(current)
	}
	if err == nil {
		err = s.noteLeaves(listed)
	}
	if err != nil {
		return err
	}
	return s.deleteFile(p, func() bool { return p.object == o && s.cold.currentHealth().trusted() })
}

// readBack reads the last block of an object, which shows that it is whole and readable.
func (s *Store) readBack(ctx context.Context, o *object, listed []packEntry) error {
	last := location{length: uint32(len(header)), sum: checksum([]byte(header))}
	for _, f := range listed {
		if f.at.length > 0 {
			last = f.at
		}
	}
	data, expires, err := s.cold.store.ReadNow(ctx, o.rangeOf(last))
	switch {
	case err != nil:
		s.cold.listIfChanged(err)
		return err
	case expires:
		return errExpires
	case checksum(data) != last.sum:
		return errors.Join(fmt.Errorf("%s differs from the pack", s.cold.store.Describe(o.name)),
			s.forgetObjects(func(p *pack) bool { return p.object == o && !o.cold }))
	}
	o.noteSeen()
	return nil
}

// noteLeaves flags the leaves that an earlier release, a crash or a rebuild has left unflagged in
// the index. A walk would otherwise read them from the place.
func (s *Store) noteLeaves(listed []packEntry) error {
	leaves := slices.DeleteFunc(slices.Clone(listed), func(f packEntry) bool { return !f.at.leaf })
	current, err := s.currentCopies(leaves)
	for _, f := range current {
		if err == nil && !f.at.leaf {
			err = s.flagLeaf(f.hash, f.at.sum, int(f.at.length))
		}
	}
	return err
}

// deleteFile deletes the local file of an uploaded pack, if allowed, which runs under mu, agrees.
func (s *Store) deleteFile(p *pack, allowed func() bool) error {
	s.mu.Lock()
	ok := s.packs[p.number] == p && p.object != nil
	var err error
	if ok {
		err = s.saveRecords(pebble.NoSync, p)
	}
	s.mu.Unlock()
	if !ok || err != nil {
		return err
	}
	if err := s.syncIndex(); err != nil {
		return err
	}
	s.mu.Lock()
	if ok = s.packs[p.number] == p && p.object != nil && allowed(); ok {
		s.markCold(p)
		s.cold.deleting++
	}
	s.mu.Unlock()
	if !ok {
		return nil
	}
	err = s.removeFiles(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cold.deleting--
	s.cold.noteDeleted()
	return err
}

// noteDeleted wakes the writers that wait for a local file to go.
func (c *coldPacks) noteDeleted() {
	if c != nil {
		c.deleted.Add(1)
		c.changed.Wake()
	}
}

// markCold makes reads of a pack use its object. The caller holds mu.
func (s *Store) markCold(p *pack) {
	s.cold.update(p, func() { p.object.cold = true })
	delete(s.packs, p.number)
	delete(s.dirty, p)
	if !s.cold.currentHealth().trusted() {
		s.losses.listed.Add(1)
	}
}

// reclaimUploaded is Reclaim for the local files of uploaded packs. It needs no request.
func (s *Store) reclaimUploaded(ctx context.Context) (freed int64, err error) {
	for _, p := range s.uploadedFiles() {
		s.mu.Lock()
		waste, wasteful := p.end-p.live, p.wastes(coldWaste)
		s.mu.Unlock()
		if !wasteful {
			continue
		}
		blocks, err := s.listedBlocks(ctx, p)
		if err == nil {
			blocks, err = s.currentCopies(blocks)
		}
		if err == nil {
			err = s.moveLocal(blocks)
		}
		if err == nil {
			err = s.deleteFile(p, func() bool { return p.live <= 0 })
		}
		if err != nil {
			return freed, fmt.Errorf("free space of pack %d: %w", p.number, err)
		}
		freed += waste
	}
	return freed, nil
}

func (c *coldPacks) deletedFiles() int64 {
	if c == nil {
		return 0
	}
	return c.deleted.Load()
}

// awaitDisk waits until more than so many local files have gone. It returns false as soon as that
// cannot be expected.
func (s *Store) awaitDisk(ctx context.Context, deleted int64) bool {
	c := s.cold
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	for {
		changed := c.changed.Next()
		expected := s.expectsDeletion()
		if c.deleted.Load() != deleted {
			return true
		}
		if !expected {
			return false
		}
		c.wake()
		select {
		case <-changed:
		case <-time.After(c.retryEvery()): // the awaited pack may have been lost
		case <-ctx.Done():
			return false
		case <-c.ctx.Done():
			return false
		}
	}
}

// expectsDeletion reports whether a local file will go, if the place keeps working.
func (s *Store) expectsDeletion() bool {
	h := s.cold.currentHealth()
	unproven := !h.proven && h.failures[renewing] != nil
	if !h.serving || !h.trusted() || unproven || h.failures[cooling] != nil {
		return false
	}
	uploads := h.failures[renewing] == nil && h.failures[uploading] == nil
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		if p.object != nil || uploads && s.awaitsUpload(p) {
			return true
		}
	}
	return s.cold.deleting > 0
}

// Draining reports whether local files go when their space is needed, so that the disk does not
// bound the kept blocks.
func (s *Store) Draining() bool {
	if s.cold == nil || !s.cold.store.InUse() || s.cold.store.Expires() {
		return false
	}
	h := s.cold.currentHealth()
	return h.trusted() && errors.Join(h.failures[:tending]...) == nil
}

// UsesPlace reports whether the store has ever written to its place.
func (s *Store) UsesPlace() bool { return s.cold != nil && s.cold.store.InUse() }
