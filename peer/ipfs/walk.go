package ipfs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/verifcid"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

const (
	// walkReaders is the number of blocks that a walk reads at the same time from a slow disk.
	walkReaders = 32
	// slowRead is longer than a read from the page cache, and shorter than one from a network disk.
	slowRead = 400 * time.Microsecond
)

// walk marks the stored blocks below many roots. It reads only blocks that may have links, and each
// of them once. That does not count as a use of them.
type walk struct {
	local  blockstore.Blockstore
	marked *markedBlocks // nil: the walk only calls onBlock
	index  *indexView    // knows the leaves if marked is nil; may be nil too
	// onAbsent is called for a block that may have links and is not stored, from any goroutine. It
	// returns the block, or nil to go on without it. If onAbsent is nil, the roots need not be whole:
	// the walk goes on without such a block, and treats an undecodable one as a leaf.
	onAbsent func(context.Context, cid.Cid) (block.Block, error)
	// onBlock is called for every block, maybe more than once. It may be nil.
	onBlock func(cid.Cid) error
	// onLeaf is called for each leaf of dag-pb that the walk had to read. It may be nil.
	onLeaf func(hash multihash.Multihash, data []byte) error

	read   *dags.Visits
	unread []cid.Cid
}

// newWalk returns a walk, which the caller closes. It fails while no collection may run.
func (p *LocalPins) newWalk(ctx context.Context) (*walk, error) {
	if err := p.mayCollect(); err != nil {
		return nil, err
	}
	snapshot, err := p.store.SnapshotIndex(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the stored blocks: %w", err)
	}
	read := p.newVisits()
	read.AnyVersion = true
	return &walk{onLeaf: p.store.NoteLeaf, local: p.guard, marked: newMarkedBlocks(snapshot),
		read: read}, nil
}

// newListingWalk returns a walk that only calls onBlock. The caller closes it. dir is the directory
// of its visits.
func newListingWalk(local blockstore.Blockstore, dir string, onBlock func(cid.Cid) error) *walk {
	w := &walk{local: local, read: &dags.Visits{Dir: dir, AnyVersion: true}, onBlock: onBlock}
	if own, ok := local.(*protectedStore); ok {
		w.index, w.onLeaf = newIndexView(own.store), own.store.NoteLeaf
	}
	return w
}

// EachStored calls visit once for every block in local at or below the roots, and for the missing
// blocks that those link to. A collection keeps the same blocks for a StoredPart.
func EachStored(ctx context.Context, local blockstore.Blockstore, roots []cid.Cid,
	visit func(cid.Cid) error) error {
	visited := dags.Visits{AnyVersion: true}
	defer visited.Close()
	w := newListingWalk(local, "", func(c cid.Cid) error {
		if first, err := visited.Add(c); !first {
			return err
		}
		return visit(c)
	})
	defer w.close()
	return w.markAll(ctx, roots)
}

func (w *walk) close() { w.read.Close() }

// add adds a root. The blocks below it are marked when finish has returned.
func (w *walk) add(ctx context.Context, root cid.Cid) error {
	if err := w.reach(ctx, root); err != nil || len(w.unread) < walkReaders {
		return err
	}
	return w.finish(ctx)
}

// markAll marks all stored blocks at and below the roots.
func (w *walk) markAll(ctx context.Context, roots []cid.Cid) error {
	for _, root := range roots {
		if err := w.add(ctx, root); err != nil {
			return err
		}
	}
	return w.finish(ctx)
}

// mark marks a block without those below it. leaf is true if it is a known leaf of dag-pb.
func (w *walk) mark(c cid.Cid) (leaf bool, err error) {
	if w.marked != nil {
		leaf = w.marked.add(c.Hash())
	}
	if w.onBlock != nil {
		err = w.onBlock(c)
	}
	return leaf, err
}

// reach marks a block, and notes it for a read if it may have links.
func (w *walk) reach(ctx context.Context, c cid.Cid) error {
	leaf, err := w.mark(c)
	if codec := c.Type(); err != nil || codec == cid.Raw || codec == cid.DagProtobuf && leaf {
		return err
	}
	if w.index != nil && w.index.isLeaf(ctx, c) {
		return nil
	}
	first, err := w.read.Add(c)
	if first {
		w.unread = append(w.unread, c)
	}
	return err
}

// finish marks the blocks below the roots so far. It works depth first, so that few blocks wait.
func (w *walk) finish(ctx context.Context) error {
	ctx = blocks.CacheOnly(ctx)
	for loop := loops.Of(ctx); len(w.unread) > 0 && ctx.Err() == nil; loop.Advance() {
		rest := max(0, len(w.unread)-walkReaders)
		some := slices.Clone(w.unread[rest:])
		w.unread = w.unread[:rest]
		for _, r := range w.readAll(ctx, some) {
			for i := 0; i < len(r.links) && r.err == nil; i++ {
				r.err = w.reach(ctx, r.links[i])
			}
			if r.err != nil {
				return r.err
			}
		}
	}
	return ctx.Err()
}

// linksRead is the result of reading a block.
type linksRead struct {
	links []cid.Cid
	err   error
}

// readAll reads blocks one by one, which leaves the other processors to requests. After a slow read
// it reads the rest at the same time.
func (w *walk) readAll(ctx context.Context, some []cid.Cid) (all []linksRead) {
	read := func(c cid.Cid) (r linksRead) {
		r.links, r.err = w.linksOf(ctx, c)
		return r
	}
	for i, c := range some {
		began := time.Now()
		if all = append(all, read(c)); time.Since(began) > slowRead {
			return append(all, syncs.Parallel(some[i+1:], read)...)
		}
	}
	return all
}

func (w *walk) linksOf(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	whole := w.onAbsent != nil
	if !whole && verifcid.ValidateCid(verifcid.DefaultAllowlist, c) != nil { // no store takes it
		return nil, nil
	}
	b, err := w.local.Get(ctx, c)
	if ipld.IsNotFound(err) {
		if b, err = nil, nil; whole {
			b, err = w.onAbsent(ctx, c)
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
	case len(links) == 0 && c.Type() == cid.DagProtobuf && w.onLeaf != nil:
		return nil, w.onLeaf(c.Hash(), b.RawData())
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
