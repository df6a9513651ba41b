package packs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/loops"
)

// An object that the disk does not know is taken in: it becomes a cold pack. This one rule handles
// crashes, restored disks and leaks.

// takeInUnknown takes in the objects that a crash, an older disk or another disk has left.
func (c *coldTier) takeInUnknown(ctx context.Context, listed map[string]folder.File) (err error) {
	known := c.packs.knownNames()
	for name, file := range listed {
		if known[name] || ctx.Err() != nil {
			continue
		}
		loops.Of(ctx).Advance()
		o := &object{name: name, size: file.Size}
		if failure := c.takeIn(ctx, o); errors.Is(failure, folder.ErrArchived) {
			err = failure
		} else if failure != nil {
			return failure
		}
	}
	return err
}

func (c *coldTier) takeIn(ctx context.Context, o *object) error {
	blocks, err := c.downloadList(ctx, o)
	if err != nil {
		return fmt.Errorf("take in %s: %w", c.store.Describe(o.name), err)
	}
	number, list := c.local.newPackNumber(), encodeColdList(blocks, o.size)
	if err := c.saveList(number, o, list); err != nil {
		return err
	}
	c.step()
	_, unlock := c.local.lock()
	c.addPack(number, packCold, o, int64(len(list)))
	unlock()
	return c.indexBlocks(number, blocks)
}

// addPack enters a pack whose object exists already. It has no live blocks yet.
func (c *coldTier) addPack(number uint32, state packState, o *object, listBytes int64) {
	c.packs.change(number, func(e *tierEntry) {
		e.become(state)
		e.object, e.listBytes = o, listBytes
		e.packRecord = packRecord{end: o.size, synced: o.size}
	})
}

// indexBlocks adds the blocks of a cold pack to the index. The collector then decides about them.
func (c *coldTier) indexBlocks(number uint32, blocks []packEntry) error {
	revived, err := c.local.takeInBlocks(number, blocks)
	if revived {
		c.noteRevival()
	}
	return err
}

// downloadList returns the blocks of an object, from its list in the place. Without a fitting list
// it reads the object itself. A missing object has no blocks.
func (c *coldTier) downloadList(ctx context.Context, o *object) ([]packEntry, error) {
	raw, err := c.store.ReadList(ctx, o.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if blocks, covers, err := decodeListOf(coldListMagic, raw); err == nil && covers == o.size {
		return blocks, nil
	}
	if o.size > MaxPackSize+maxBlock {
		return nil, nil // it is no pack
	}
	content, err := c.store.Download(ctx, o.name, o.size)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, c.store.Ping(ctx) // its bucket or volume may be missing
	}
	if err != nil {
		return nil, err
	}
	blocks, _, err := scanSections(bytes.NewReader(content), int64(len(header)), o.size)
	for i, f := range blocks {
		blocks[i] = withFlags(f, content[f.at.offset:f.at.end()])
	}
	return blocks, err
}
