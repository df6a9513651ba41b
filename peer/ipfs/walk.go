package ipfs

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/verifcid"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

const (
	// walkReaders is the number of blocks that a walk reads at the same time.
	walkReaders = 16
	// walkBatch is the number of blocks that a walk looks up together. In the order of their hashes
	// that is several times faster than one by one.
	walkBatch = 1 << 17
)

// walk marks the stored blocks below many roots. It reads only blocks that may have links, and each
// of them once. That does not count as a use of them.
type walk struct {
	store  *blocks.Store // may be nil
	local  blockstore.Blockstore
	marked *marks
	// absent is called for a block that may have links and is not stored, from any goroutine. It
	// returns the block, or nil to go on without it. If absent is nil, the roots need not be whole:
	// the walk goes on without such a block, and takes one that it cannot decode for a leaf.
	absent func(context.Context, cid.Cid) (block.Block, error)
	// each is called for every block, maybe more than once. It may be nil.
	each func(cid.Cid) error

	read   *dags.Visits
	unsure []cid.Cid // of dag-pb, and not looked up yet
	unread []cid.Cid
}

// newWalk returns a walk, which the caller closes.
func (p *LocalPins) newWalk() *walk {
	read := p.newVisits()
	read.AnyVersion = true
	return &walk{store: p.store, local: p.guard, marked: newMarks(), read: read}
}

func (w *walk) close() { w.read.Close() }

// add adds a root. The blocks below it are marked when finish has returned.
func (w *walk) add(ctx context.Context, root cid.Cid) error {
	if err := w.reach(root); err != nil || len(w.unsure)+len(w.unread) < walkBatch {
		return err
	}
	return w.finish(ctx)
}

// markAll adds some roots, and finishes.
func (w *walk) markAll(ctx context.Context, roots []cid.Cid) error {
	for _, root := range roots {
		if err := w.add(ctx, root); err != nil {
			return err
		}
	}
	return w.finish(ctx)
}

// mark marks a block without those below it.
func (w *walk) mark(c cid.Cid) error {
	w.marked.add(c.Hash())
	if w.each == nil {
		return nil
	}
	return w.each(c)
}

func (w *walk) reach(c cid.Cid) error {
	switch codec := c.Type(); {
	case codec == cid.Raw:
	case codec == cid.DagProtobuf && w.store != nil:
		w.unsure = append(w.unsure, c)
	default:
		if err := w.readOnce(c); err != nil {
			return err
		}
	}
	return w.mark(c)
}

func (w *walk) readOnce(c cid.Cid) error {
	first, err := w.read.Add(c)
	if first {
		w.unread = append(w.unread, c)
	}
	return err
}

// finish marks the blocks below the roots so far. It works depth first, so that few blocks wait.
func (w *walk) finish(ctx context.Context) (err error) {
	ctx = blocks.ForVisitor(ctx)
	for err == nil && len(w.unsure)+len(w.unread) > 0 {
		if len(w.unread) == 0 || len(w.unsure) >= walkBatch {
			err = w.skipLeaves()
		} else {
			err = w.readSome(ctx)
		}
	}
	return err
}

// skipLeaves asks the index which of the unsure blocks must be read.
func (w *walk) skipLeaves() error {
	others, err := w.store.WithoutLeaves(w.unsure)
	if err != nil {
		return fmt.Errorf("look up %d blocks: %w", len(w.unsure), err)
	}
	for _, c := range others {
		if err := w.readOnce(c); err != nil {
			return err
		}
	}
	w.unsure = w.unsure[:0]
	return nil
}

// readSome reads the last unread blocks, and marks those that they link to.
func (w *walk) readSome(ctx context.Context) error {
	type result struct {
		links []cid.Cid
		err   error
	}
	rest := max(0, len(w.unread)-walkReaders)
	some := slices.Clone(w.unread[rest:])
	w.unread = w.unread[:rest]
	for _, r := range syncs.Parallel(some, func(c cid.Cid) (r result) {
		r.links, r.err = w.linksOf(ctx, c)
		return r
	}) {
		for i := 0; i < len(r.links) && r.err == nil; i++ {
			r.err = w.reach(r.links[i])
		}
		if r.err != nil {
			return r.err
		}
	}
	return ctx.Err()
}

func (w *walk) linksOf(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	whole := w.absent != nil
	if !whole && verifcid.ValidateCid(verifcid.DefaultAllowlist, c) != nil { // no store takes it
		return nil, nil
	}
	b, err := w.local.Get(ctx, c)
	if ipld.IsNotFound(err) {
		if b, err = nil, nil; whole {
			b, err = w.absent(ctx, c)
		}
	}
	if err != nil {
		return nil, &unreadableError{c, err}
	}
	if b == nil {
		return nil, nil
	}
	links, err := dags.DecodeLinks(b)
	switch {
	case err != nil && whole:
		return nil, &unreadableError{c, err}
	case len(links) == 0 && c.Type() == cid.DagProtobuf && w.store != nil:
		return nil, w.store.NoteLeaf(c.Hash(), b.RawData())
	}
	return links, nil
}

// unreadableError reports a block whose links are unknown, so that any block may be needed. It has
// the text of kubo's collector, which clients know.
type unreadableError struct {
	block cid.Cid
	cause error
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("could not retrieve links for %s: %s", e.block, e.cause)
}

func (e *unreadableError) Unwrap() error { return e.cause }
