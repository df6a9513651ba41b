package ipfs

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pin "github.com/ipfs/boxo/pinning/pinner"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core/corerepo"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// Extent says which blocks stay for a root without a pin.
type Extent int

const (
	// OneBlock is the root alone, if it is stored.
	OneBlock Extent = iota
	// StoredPart is whichever blocks at and below the root are stored.
	StoredPart
	// WholeTree is like StoredPart, but an absent block counts as lost.
	WholeTree
)

// Roots calls keep for content that stays without a local pin, until keep fails.
type Roots func(ctx context.Context, keep func(cid.Cid, Extent) error) error

// ProtectAlso adds content that no collection removes. Call it before any collection.
func (p *LocalPins) ProtectAlso(more Roots) { p.protected = append(p.protected, more) }

// CollectOnlyIf sets a check that runs before every garbage collection. If may returns an error,
// the collection fails with it before removing any block. Call it before any collection.
func (p *LocalPins) CollectOnlyIf(may func() error) { p.mayCollect = may }

// findLost marks the needed blocks, and records the absent ones of pins and files as missing. If it
// cannot get the links of some, it goes on, and returns an error at the end.
func (m *packMaintainer) findLost(ctx context.Context) (*markedBlocks, error) {
	var first sync.Once
	var unread error
	w, err := m.pins.newWalk(ctx)
	if err != nil {
		return nil, err
	}
	defer w.close()
	err = m.walkNeeded(ctx, w, func(ctx context.Context, c cid.Cid) (block.Block, error) {
		b, err := m.fetchBlock(ctx, c)
		if err != nil {
			first.Do(func() { unread = &unreadableError{c, err} })
			return nil, nil
		}
		return b, nil
	}, func(c cid.Cid) error {
		if kept, _ := w.marked.snapshot.Kept(c.Hash()); kept {
			return nil
		}
		return m.keepOrMarkMissing(c)
	})
	return w.marked, errors.Join(err, unread)
}

// walkNeeded walks the pins, the holds and the protected content, after a round has begun. It calls
// fetch for an absent block of a pin that may have links, and expect, unless that is nil, for every
// block that should be stored.
func (cl *collector) walkNeeded(ctx context.Context, w *walk,
	fetch func(context.Context, cid.Cid) (block.Block, error), expect func(cid.Cid) error) error {
	// The pins come first. The walk reads a block once, and for other roots it may be absent.
	w.onAbsent, w.onBlock = fetch, expect
	parts, err := cl.walkPins(ctx, w)
	if err != nil {
		return err
	}
	w.onAbsent = nil
	keep := func(c cid.Cid, extent Extent) error {
		switch extent {
		case OneBlock:
			w.marked.add(c.Hash())
		case StoredPart:
			parts = append(parts, c)
		case WholeTree:
			return w.add(ctx, c)
		}
		return nil
	}
	for _, roots := range append([]Roots{cl.kuboRoots}, cl.pins.protected...) {
		if err := roots(ctx, keep); err != nil {
			return err
		}
	}
	if err := w.finish(ctx); err != nil {
		return err
	}
	w.onBlock = nil
	return w.markAll(ctx, parts)
}

// walkPins walks the local pins, and returns the roots that were held at the same instant.
func (cl *collector) walkPins(ctx context.Context, w *walk) (held []cid.Cid, err error) {
	table := cl.pins.pinner.table
	err = table.eachAt(ctx, func(open func()) { held = cl.pins.guard.holds.listDuring(open) },
		func(p pin.Pinned) error {
			if p.Mode == pin.Direct {
				_, err := w.mark(p.Key)
				return err
			}
			return w.add(ctx, p.Key)
		})
	if err == nil {
		err = w.finish(ctx)
	}
	if err != nil {
		return nil, err
	}
	// Otherwise a power cut could bring back a pin that was removed just before that instant.
	return held, table.sync(ctx)
}

// kuboRoots names the root of the node's own files, which is an empty directory.
func (cl *collector) kuboRoots(_ context.Context, keep func(cid.Cid, Extent) error) error {
	roots, err := corerepo.BestEffortRoots(cl.node)
	for _, root := range roots {
		err = errors.Join(err, keep(root, WholeTree))
	}
	return err
}

// keepOrMarkMissing keeps a block that was only cached, and records an absent one as missing.
func (m *packMaintainer) keepOrMarkMissing(c cid.Cid) error {
	if dags.IsInline(c) {
		return nil
	}
	ctx := blocks.ForReader(context.Background()) // a full store cannot keep a cached block
	_, err := m.node.Blockstore.GetSize(ctx, c)
	if ipld.IsNotFound(err) {
		return m.store.MarkMissing(c.Type(), c.Hash())
	}
	return err
}

const fetchTimeout = 10 * time.Second

// fetchBlock gets a lost block from another node. It counts as missing until then.
func (cl *collector) fetchBlock(ctx context.Context, c cid.Cid) (block.Block, error) {
	if err := cl.pins.store.MarkMissing(c.Type(), c.Hash()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	b, err := cl.node.Blocks.GetBlock(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("it is lost here, and no other node has sent it: %w", err)
	}
	return b, nil
}
