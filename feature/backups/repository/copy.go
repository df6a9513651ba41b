package repository

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// fetchBatch is the number of blocks that are read from the cluster at once.
	fetchBatch = 32
	// packBuffers is the number of packs in memory. One is filled while the others are written.
	packBuffers = 3
)

// Unreadable is the error of Backup.Block for a block that the cluster has and cannot read now. It
// fails the backup, because a snapshot would list the content as incomplete.
type Unreadable struct{ Err error }

// Error implements error.
func (e Unreadable) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e Unreadable) Unwrap() error { return e.Err }

// copier writes the blocks missing from the destination into new packs.
type copier struct {
	*backupRun
	walk    uint64
	uploads *errgroup.Group
	buffers chan []byte // the unused pack buffers

	stack  []pendingBlock // the blocks still to visit
	batch  []pendingBlock // the blocks to fetch next
	pack   openPack
	inPack map[string][]cid.Cid // the links of the open pack's blocks, by their keys

	// memberUnreachable is set if a block was missing while some member was unreachable.
	memberUnreachable bool
}

// pendingBlock is a block to visit.
type pendingBlock struct {
	cid    cid.Cid
	direct bool
}

// copyBlocks returns when the destination has all blocks below the roots that the cluster has.
func (b *backupRun) copyBlocks(ctx context.Context,
	roots *Part) (memberUnreachable bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	c := &copier{backupRun: b, walk: newWalkID(), uploads: g, buffers: make(chan []byte, packBuffers),
		pack: newPack(nil), inPack: make(map[string][]cid.Cid)}
	for range packBuffers - 1 {
		c.buffers <- nil
	}
	g.Go(func() error {
		err := roots.eachRoot(func(r Root) error {
			c.stack = append(c.stack, pendingBlock{r.Cid, r.Direct})
			return c.advance(ctx)
		})
		for err == nil && len(c.batch) > 0 {
			if err = c.fetch(ctx); err == nil {
				err = c.advance(ctx)
			}
		}
		if err != nil {
			return err
		}
		return c.closePack(ctx)
	})
	err = g.Wait()
	return c.memberUnreachable, err
}

// advance visits all blocks on the stack. It may leave a partial batch unfetched.
func (c *copier) advance(ctx context.Context) error {
	for len(c.stack) > 0 && ctx.Err() == nil {
		s := c.stack[len(c.stack)-1]
		c.stack = c.stack[:len(c.stack)-1]
		links, have, err := c.lookUp(s.cid)
		switch {
		case err != nil:
		case have:
			err = c.follow(s, links)
		default:
			if c.batch = append(c.batch, s); len(c.batch) == fetchBatch {
				err = c.fetch(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// lookUp reports whether a block needs no copy, and returns its links in that case.
func (c *copier) lookUp(block cid.Cid) (links []cid.Cid, have bool, err error) {
	if links, inline := inlineLinks(block); inline {
		return links, true, nil
	}
	if links, have := c.inPack[string(key(keyLocations, block))]; have {
		return links, true, nil
	}
	at, ok, err := c.catalog.find(block)
	if err != nil || !ok || c.rewrite[at.pack] {
		return nil, false, err
	}
	links, err = c.catalog.links(block)
	return links, true, err
}

// follow puts the links of a block on the stack, unless this walk has done that before.
func (c *copier) follow(s pendingBlock, links []cid.Cid) error {
	if s.direct || len(links) == 0 {
		return nil
	}
	if m, err := c.catalog.markOf(s.cid); err != nil || m.walk == c.walk {
		return err
	}
	for _, link := range slices.Backward(links) {
		c.stack = append(c.stack, pendingBlock{cid: link})
	}
	return c.catalog.setMark(s.cid, walkMark{walk: c.walk})
}

// fetch reads the current batch of blocks from the cluster, and adds them to packs.
func (c *copier) fetch(ctx context.Context) error {
	type result struct {
		data []byte
		err  error
	}
	wanted := c.batch
	c.batch = nil
	var hashing blockhash.Group // for the blocks that come from other members
	results := syncs.Parallel(wanted, func(s pendingBlock) result {
		ctx, leave := hashing.Join(ctx)
		defer leave()
		data, err := c.Block(ctx, s.cid)
		if err != nil {
			if saved, ok := c.salvage(ctx, s.cid); ok {
				return result{data: saved}
			}
		}
		return result{data, err}
	})
	below := make([][]cid.Cid, len(wanted))
	for i, r := range results {
		var err error
		if r.err != nil {
			below[i], err = c.skipBlock(ctx, wanted[i].cid, r.err)
		} else {
			below[i], err = c.write(ctx, wanted[i].cid, r.data)
		}
		if err != nil {
			return err
		}
	}
	for i, s := range slices.Backward(wanted) { // so the first block's links are visited first
		if err := c.follow(s, below[i]); err != nil {
			return err
		}
	}
	return nil
}

// skipBlock skips a block that the cluster cannot supply. It returns the links that the catalog
// knows.
func (c *copier) skipBlock(ctx context.Context, block cid.Cid, why error) ([]cid.Cid, error) {
	_, saved, err := c.catalog.find(block)
	if err != nil {
		return nil, err
	}
	if !saved && errors.As(why, new(Unreadable)) {
		return nil, why
	}
	if !saved && why != ErrBlockMissing {
		c.memberUnreachable = true
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return c.catalog.links(block)
}

// write adds a block to the open pack, unless the same batch had it before.
func (c *copier) write(ctx context.Context, block cid.Cid, data []byte) ([]cid.Cid, error) {
	k := string(key(keyLocations, block))
	if links, have := c.inPack[k]; have {
		return links, nil
	}
	if err := c.limiter.wait(ctx, len(data)); err != nil {
		return nil, err
	}
	c.hooks.CountBytes(len(data), 0)
	if len(c.pack.data)+len(data) > c.packSize || len(c.pack.entries) == packBlocks {
		if err := c.closePack(ctx); err != nil {
			return nil, err
		}
	}
	links := linksOf(block, data)
	c.pack.add(block, data, links)
	c.inPack[k] = links
	return links, nil
}

// closePack starts the upload of the open pack. The catalog has it at once, because a failed upload
// ends the backup.
func (c *copier) closePack(ctx context.Context) error {
	if len(c.pack.entries) == 0 {
		return nil
	}
	c.last = nameAfter(c.last, c.o.Now())
	name, data, l := c.last, c.pack.data, c.pack.list()
	c.uploads.Go(func() error {
		defer func() { c.buffers <- data }()
		if err := c.put(ctx, c.hooks, packFile(name), data); err != nil {
			return err
		}
		return c.put(ctx, c.hooks, listFile(name), l.encode())
	})
	if err := c.catalog.add(name, l); err != nil {
		return err
	}
	c.catalog.activate(&pack{name: name, size: l.size, listedSize: l.size})
	clear(c.inPack)
	buffer := <-c.buffers
	if buffer == nil { // the backup needs several packs, so allocate a full buffer
		buffer = make([]byte, 0, c.packSize+partBuffer)
	}
	c.pack = newPack(buffer)
	return ctx.Err()
}
