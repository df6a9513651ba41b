package packs

import (
	"bytes"
	"cmp"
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
func (c *Tier) takeInUnknown(ctx context.Context, listed map[string]folder.File) (err error) {
	known := c.packs.knownNames()
	for name, file := range listed {
		if known[name] || ctx.Err() != nil {
			continue
		}
		loops.Of(ctx).Advance()
		o := &object{name: name, size: file.Size}
		switch failure := c.takeIn(ctx, o); {
		case failure == nil, errors.Is(failure, errNoObject): // the next listing decides
		case errors.Is(failure, folder.ErrArchived), errors.Is(failure, errWrongBytes):
			err = failure
		default:
			return failure
		}
	}
	return err
}

func (c *Tier) takeIn(ctx context.Context, o *object) error {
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
func (c *Tier) addPack(number uint32, state packState, o *object, listBytes int64) {
	c.packs.change(number, func(e *tierEntry) {
		e.become(state)
		e.object, e.listBytes = o, listBytes
		e.packRecord = packRecord{end: o.size, synced: o.size}
	})
}

// indexBlocks adds the blocks of a cold pack to the index. The collector then decides about them.
func (c *Tier) indexBlocks(number uint32, blocks []packEntry) error {
	revived, err := c.local.takeInBlocks(number, blocks)
	if revived {
		c.noteRevival()
	}
	return err
}

// errNoObject reports that the place works, and lacks an object.
var errNoObject = errors.New("the object is missing")

// downloadList returns the blocks of an object, from its list in the place. Without a fitting list
// it reads the object itself. It refuses answers that look wrong, because an object that seems to
// have no blocks is deleted later.
func (c *Tier) downloadList(ctx context.Context, o *object) ([]packEntry, error) {
	raw, err := c.store.ReadList(ctx, o.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	blocks, covers, undecoded := decodeListOf(coldListMagic, raw)
	if undecoded == nil && covers == o.size {
		return blocks, nil
	}
	wrongList := err == nil && undecoded != nil
	if o.size > MaxPackSize+maxBlock {
		return nil, nil // it is no pack
	}
	content, err := c.store.Download(ctx, o.name, o.size)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cmp.Or(c.store.Ping(ctx), errNoObject) // its bucket or volume may be missing
	}
	if err != nil {
		return nil, err
	}
	blocks, _, err = scanSections(bytes.NewReader(content), int64(len(header)), o.size)
	if err != nil {
		return nil, err
	}
	intact := int64(len(header))
	for i, f := range blocks {
		blocks[i] = withFlags(f, content[f.at.offset:f.at.end()])
		intact += int64(len(sectionHead(f.at.codec, f.hash, int(f.at.length)))) + int64(f.at.length)
	}
	if intact < o.size && (wrongList || !bytes.HasPrefix(content, []byte(header))) {
		return nil, errWrongBytes
	}
	if intact < o.size || wrongList {
		c.noteDamage(o)
	}
	return blocks, nil
}
