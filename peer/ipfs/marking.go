package ipfs

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// markReaders is the number of blocks that a collection reads at the same time.
const markReaders = 16

// Marking returns the store and the pinner for one run of kubo's collector on a view of the node's
// store.
//
// Kubo would keep the CIDs of all needed blocks in memory, twice. Instead the pinner marks the
// blocks compactly and lists none of them, and the store lists only the unmarked ones.
func (p *LocalPins) Marking(store blockstore.GCBlockstore) (blockstore.GCBlockstore, pin.Pinner) {
	m := &marking{Pinner: p.collectionPinner(), local: dags.LocalDAG(store), needed: newMarks()}
	return unmarkedStore{store, m}, m
}

// marking is the pinner of a collection. The collector reads one stream at a time to its end.
type marking struct {
	pin.Pinner
	local   ipld.NodeGetter
	needed  *marks
	visited visits
	// These are set when all pins of a kind are marked.
	recursive, direct atomic.Bool
}

// RecursiveKeys implements pin.Pinner. It marks the blocks of the recursive pins, and lists only
// those that it cannot read. The collector then tries them itself: it either keeps what is below
// them, or reports them and removes nothing.
func (m *marking) RecursiveKeys(ctx context.Context, _ bool) <-chan pin.StreamedPin {
	return streamMarking(ctx, &m.recursive, func(ctx context.Context, list func(cid.Cid) error) error {
		var unread []cid.Cid
		for s := range m.Pinner.RecursiveKeys(ctx, false) {
			if s.Err != nil {
				return s.Err
			}
			unread = m.mark(unread, s.Pin.Key)
			for len(unread) >= markReaders {
				var err error
				unread, err = m.readSome(ctx, unread, list)
				if err != nil {
					return err
				}
			}
		}
		return m.readAll(ctx, unread, list)
	})
}

// DirectKeys implements pin.Pinner. It marks the direct pins and the protected blocks.
func (m *marking) DirectKeys(ctx context.Context, _ bool) <-chan pin.StreamedPin {
	return streamMarking(ctx, &m.direct, func(ctx context.Context, _ func(cid.Cid) error) error {
		if !m.recursive.Load() { // the collector has given up on that stream, which may still run
			return nil
		}
		for s := range m.Pinner.DirectKeys(ctx, false) {
			if s.Err != nil {
				return s.Err
			}
			m.needed.add(s.Pin.Key)
		}
		return nil
	})
}

// streamMarking runs mark, and streams the blocks that it lists and its error. If it succeeds, done
// is set before the stream ends.
func streamMarking(ctx context.Context, done *atomic.Bool,
	mark func(ctx context.Context, list func(cid.Cid) error) error) <-chan pin.StreamedPin {
	out := make(chan pin.StreamedPin)
	go func() {
		defer close(out)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		err := mark(ctx, func(c cid.Cid) error {
			return syncs.Send(ctx, out, pin.StreamedPin{Pin: pin.Pinned{Key: c, Mode: pin.Recursive}})
		})
		if err != nil {
			_ = syncs.Send(ctx, out, pin.StreamedPin{Err: err}) // fails only without a reader
			return
		}
		done.Store(ctx.Err() == nil) // a cancelled stream of pins ends without an error
	}()
	return out
}

// mark marks a block, and adds it to the unread ones if its links are still unknown.
func (m *marking) mark(unread []cid.Cid, c cid.Cid) []cid.Cid {
	m.needed.add(c)
	if c.Type() == cid.Raw || !m.visited.visit(c) {
		return unread
	}
	return append(unread, c)
}

func (m *marking) readAll(ctx context.Context, unread []cid.Cid,
	unreadable func(cid.Cid) error) (err error) {
	for len(unread) > 0 && err == nil {
		unread, err = m.readSome(ctx, unread, unreadable)
	}
	return err
}

// readSome reads the last unread blocks, and marks the blocks that they link to. It works depth
// first, so that few blocks are unread at a time.
func (m *marking) readSome(ctx context.Context, unread []cid.Cid,
	unreadable func(cid.Cid) error) ([]cid.Cid, error) {
	rest := max(0, len(unread)-markReaders)
	some := slices.Clone(unread[rest:])
	unread = unread[:rest]
	nodes := syncs.Parallel(some, func(c cid.Cid) ipld.Node {
		node, err := m.local.Get(ctx, c)
		if err != nil {
			return nil
		}
		return node
	})
	for i, node := range nodes {
		if node == nil {
			if err := unreadable(some[i]); err != nil {
				return nil, err
			}
			continue
		}
		for _, link := range node.Links() {
			unread = m.mark(unread, link.Cid)
		}
	}
	return unread, ctx.Err()
}

var errUnmarked = errors.New("the needed blocks are not all marked; repeat the collection")

// unmarkedStore hides the marked blocks from the sweep.
type unmarkedStore struct {
	blockstore.GCBlockstore
	of *marking
}

// AllKeysChan implements blockstore.Blockstore.
func (s unmarkedStore) AllKeysChan(ctx context.Context) (<-chan cid.Cid, error) {
	if !s.of.recursive.Load() || !s.of.direct.Load() {
		return nil, errUnmarked
	}
	all, err := s.GCBlockstore.AllKeysChan(ctx)
	if err != nil {
		return nil, err
	}
	return filter(ctx, all, func(c cid.Cid) bool { return !s.of.needed.has(c) }), nil
}
