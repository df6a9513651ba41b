package packs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// This file deletes the local files of uploaded packs, and lets writers wait for that.

// errExpires keeps the local files while the bucket would delete their objects.
var errExpires = errors.New("the bucket has a rule that deletes objects after a time, so all " +
	"packs stay on the disk; remove that rule, or limit it to old versions and allow the key " +
	"s3:GetLifecycleConfiguration")

// coolNext deletes the oldest uploaded file, if kept blocks take half of the disk's space or a
// writer waits. It reports whether there was one.
func (c *Tier) coolNext(ctx context.Context) (bool, error) {
	free, err := c.opts.DiskFree()
	if err != nil {
		return false, err
	}
	uploaded := c.packs.numbersIn(packUploaded)
	if len(uploaded) == 0 {
		return false, nil
	}
	if kept, _ := c.fileBytes(); kept <= free && c.waiting.Load() == 0 {
		return false, nil
	}
	if err := c.cool(ctx, uploaded[0]); err != nil {
		return true, fmt.Errorf("delete the local file of pack %d: %w", uploaded[0], err)
	}
	return true, nil
}

// cool makes a pack cold.
func (c *Tier) cool(ctx context.Context, number uint32) error {
	o := c.packs.get(number).object
	listed, err := c.listedBlocks(ctx, number)
	if err != nil || o == nil {
		return err
	}
	err = c.readBack(ctx, number, o, listed)
	if err == nil && c.Suspect() {
		_, err = c.downloadCurrent(ctx, number)
	}
	if c.packs.get(number).object != o { // it was damaged, and the pack is uploaded again
		return nil
	}
	if err != nil {
		return err
	}
	if err := c.local.keepLinksLocal(listed); err != nil {
		return err
	}
	return c.deleteFile(number, func(e tierEntry) bool {
		return e.object == o && c.currentHealth().trusted()
	})
}

// readBack reads the last block of an object, which shows that it is whole and readable.
func (c *Tier) readBack(ctx context.Context, number uint32, o *object,
	listed []packEntry) error {
	last := packEntry{at: location{pack: number, length: uint32(len(header)),
		sum: checksum([]byte(header))}}
	for _, f := range listed {
		if f.at.length > 0 {
			last = f
		}
	}
	data, announced, err := c.store.ReadNow(ctx, o.rangeOf(last.at))
	if err != nil {
		c.listIfChanged(o, err)
		return err
	}
	switch expires, err := c.store.WillExpire(ctx, announced, c.opts.Round); {
	case err != nil:
		return err
	case expires:
		return errExpires
	case checksum(data) != last.at.sum:
		_, err := c.readObject(ctx, o, last)
		return err
	}
	o.noteSeen()
	return nil
}

// deleteEmptyFile deletes the local file of an uploaded pack, if the index has no block in it.
func (c *Tier) deleteEmptyFile(number uint32) error {
	return c.deleteFile(number, func(e tierEntry) bool { return e.live <= 0 })
}

// deleteFile deletes the local file of an uploaded pack, if allowed agrees at the last moment. The
// index on the disk first learns all about the pack, because recovery reads only local files.
func (c *Tier) deleteFile(number uint32, allowed func(tierEntry) bool) error {
	if uploaded, err := c.saveUploaded(number); !uploaded || err != nil {
		return err
	}
	if err := c.local.syncIndex(); err != nil {
		return err
	}
	if !c.beginDeletion(number, allowed) {
		return nil
	}
	err := c.local.removeFiles(number, Kept)
	c.deleted.Add(1)
	c.deleting.Add(-1)
	c.changed.Wake()
	return err
}

// saveUploaded stores the records of a pack, if that is still uploaded.
func (c *Tier) saveUploaded(number uint32) (uploaded bool, err error) {
	s, unlock := c.local.lock()
	defer unlock()
	if c.packs.get(number).state != packUploaded {
		return false, nil
	}
	return true, s.saveRecords(pebble.NoSync, number)
}

// beginDeletion makes a pack cold, if that is still uploaded and allowed agrees.
func (c *Tier) beginDeletion(number uint32, allowed func(tierEntry) bool) bool {
	s, unlock := c.local.lock()
	defer unlock()
	if e := c.packs.get(number); e.state != packUploaded || !allowed(e) {
		return false
	}
	c.markCold(s, number)
	c.deleting.Add(1)
	return true
}

// markCold makes reads of an uploaded pack use its object. The caller removes the file.
func (c *Tier) markCold(s lockedStore, number uint32) {
	record, _ := s.fileOf(number)
	c.packs.change(number, func(e *tierEntry) {
		e.become(packCold)
		e.packRecord = record
	})
	s.forgetFile(number)
	if !c.currentHealth().trusted() {
		c.local.noteColdLoss(coldLoss{doubted: true})
	}
}

// awaitDisk waits until more than so many local files have gone. It returns false as soon as that
// cannot be expected.
func (c *Tier) awaitDisk(ctx context.Context, deleted int64) bool {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	for {
		changed := c.changed.Next()
		expected := c.expectsDeletion()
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
func (c *Tier) expectsDeletion() bool {
	h := c.currentHealth()
	unproven := !h.proven && h.failures[renewing] != nil
	if !h.serving || !h.trusted() || unproven || h.failures[cooling] != nil {
		return false
	}
	uploads := h.failures[renewing] == nil && h.failures[uploading] == nil
	s, unlock := c.local.lock() // so that no pack is between two states
	defer unlock()
	_, waiting := s.fileBytes()
	uploaded := c.packs.numbersIn(packUploaded)
	return uploads && waiting > 0 || len(uploaded) > 0 || c.deleting.Load() > 0
}

// Draining reports whether local files go when their space is needed, so that the disk does not
// bound the kept blocks.
func (c *Tier) Draining() bool {
	if !c.UsesPlace() || c.store.Expires() || c.room().Unknown {
		return false
	}
	h := c.currentHealth()
	return h.trusted() && errors.Join(h.failures[:tending]...) == nil
}

// UsesPlace reports whether the store has ever written to its place.
func (c *Tier) UsesPlace() bool { return c != nil && c.store.InUse() }

// diskHasRoom reports whether the disk takes more kept blocks.
func (c *Tier) diskHasRoom() bool {
	free, _ := c.opts.DiskFree()
	return free > 0
}
