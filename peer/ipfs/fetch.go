package ipfs

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// fetchWorkers is the number of blocks that a fetch waits for at the same time, as in kubo.
const fetchWorkers = 32

// countedFetch gets and counts the blocks of one fetch. It skips reading leaves that this process
// has stored.
type countedFetch struct {
	session  ipld.NodeGetter
	store    blockIndex
	base     *baseDiff // may be nil
	progress *merkledag.ProgressTracker
	client   *merkledag.ProgressTracker // of a command; may be nil

	local     blockstore.Blockstore
	onMissing func()      // may be nil
	missed    atomic.Bool // onMissing was called
}

// visit gets a block, and returns its links.
func (f *countedFetch) visit(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if c.Type() == cid.Raw || f.store.IsLeaf(c) {
		if size, err := f.store.Stored(c.Hash()); err == nil {
			f.count(size)
			return nil, nil
		}
	}
	if f.onMissing != nil && !f.missed.Load() {
		here, err := f.local.Has(ctx, c) // the read reports a failure
		if err == nil && !here && !f.missed.Swap(true) {
			f.onMissing()
		}
	}
	fetching, release := exchange.WithPooledBuffer(ctx)
	defer release()
	node, err := f.session.Get(fetching, c)
	if err != nil {
		return nil, err
	}
	return f.follow(ctx, node)
}

// follow is visit for a block that was read.
func (f *countedFetch) follow(ctx context.Context, node ipld.Node) ([]cid.Cid, error) {
	f.count(len(node.RawData()))
	return dags.Links(node), f.base.visit(ctx, node)
}

func (f *countedFetch) count(bytes int) {
	f.progress.Update(uint64(bytes))
	if f.client != nil {
		f.client.Update(uint64(bytes))
	}
}

// trackerOf returns the tracker in a context, or nil. Its key is private to boxo, so this function
// watches a walk look it up. That walk reads nothing.
func trackerOf(ctx context.Context) *merkledag.ProgressTracker {
	w := &watchedContext{Context: ctx}
	_ = merkledag.FetchGraph(w, cid.Undef, &merkledag.ErrorService{Err: context.Canceled},
		merkledag.Concurrency(1))
	return w.tracker
}

// watchedContext notes the tracker that is looked up in it.
type watchedContext struct {
	context.Context
	tracker *merkledag.ProgressTracker
}

// Value implements context.Context.
func (w *watchedContext) Value(key any) any {
	value := w.Context.Value(key)
	if tracker, ok := value.(*merkledag.ProgressTracker); ok {
		w.tracker = tracker
	}
	return value
}
