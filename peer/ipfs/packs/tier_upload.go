package packs

import (
	"context"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/peer/ipfs/cold"
)

// stayingShare is the share of blocks with links from which a pack is not worth an upload.
const stayingShare = 0.9

// fullPack is a synced pack that the local store has read for an upload.
type fullPack struct {
	number  uint32
	content []byte
	blocks  []packEntry // the intact ones, with their flags
}

// uploadNext uploads a pack. It reports whether there was one.
func (c *Tier) uploadNext(ctx context.Context) (bool, error) {
	return c.local.lendFullPack(ctx, func(p fullPack) error { return c.upload(ctx, p) })
}

func (c *Tier) upload(ctx context.Context, p fullPack) error {
	size := int64(len(p.content))
	if float64(linkBytes(p.blocks)) >= stayingShare*float64(size) {
		return c.markStaying(p.number)
	}
	list := encodeColdList(p.blocks, size)
	release, err := c.store.ReserveUpload(ctx, size+int64(len(list)), c.reserve())
	if err != nil {
		return err
	}
	defer release()
	o := &object{name: c.beginUpload(p.number), size: size}
	if err := c.store.Upload(ctx, o.name, list, p.content); err != nil {
		return err
	}
	o.noteSeen()
	c.step()
	return c.recordUpload(p.number, o, list)
}

func (c *Tier) markStaying(number uint32) error {
	defer c.changed.Wake()
	s, unlock := c.local.lock()
	defer unlock()
	if _, exists := s.fileOf(number); !exists {
		return nil
	}
	c.packs.become(number, packStaying)
	return s.saveRecords(pebble.NoSync, number)
}

// beginUpload returns the name for the object of a pack, which is that of any earlier attempt.
func (c *Tier) beginUpload(number uint32) string {
	s, unlock := c.local.lock()
	defer unlock()
	if e := c.packs.get(number); e.state == packUploading {
		return e.uploadName
	}
	name := cold.NewName()
	if _, exists := s.fileOf(number); exists {
		c.packs.change(number, func(e *tierEntry) {
			e.become(packUploading)
			e.uploadName = name
		})
	}
	return name
}

// recordUpload gives a pack its object. After a crash before that, or if the file was lost or cut
// short meanwhile, a listing takes the object in.
func (c *Tier) recordUpload(number uint32, o *object, list []byte) error {
	if err := c.saveList(number, o, list); err != nil {
		return err
	}
	c.step()
	s, unlock := c.local.lock()
	defer unlock()
	file, exists := s.fileOf(number)
	if !exists {
		return os.Remove(c.listPath(number, o))
	}
	if file.end != o.size {
		c.packs.become(number, packLocal)
		return os.Remove(c.listPath(number, o))
	}
	c.packs.change(number, func(e *tierEntry) {
		e.become(packUploaded)
		e.object, e.packRecord, e.listBytes = o, file, int64(len(list))
	})
	return s.saveRecords(pebble.NoSync, number)
}

// fileBytes is lockedStore.fileBytes for a caller that does not hold the lock.
func (c *Tier) fileBytes() (kept, waiting int64) {
	s, unlock := c.local.lock()
	defer unlock()
	return s.fileBytes()
}

// waitingBytes returns the bytes of the full packs that are not uploaded yet.
func (c *Tier) waitingBytes() int64 {
	_, waiting := c.fileBytes()
	return waiting
}
