package ipfs

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// Inspector sees the blocks of a fetch, also the stored ones. The root comes first, and the others
// concurrently. An error aborts the fetch.
type Inspector interface {
	BeforeBlock(cid.Cid) error
	AfterBlock(size int, links []*ipld.Link) error
}

// inspect calls get between the two calls of an inspector, which may be nil.
func inspect(i Inspector, c cid.Cid,
	get func() ([]*ipld.Link, int, error)) (links []*ipld.Link, size int, err error) {
	if i == nil {
		return get()
	}
	if err := i.BeforeBlock(c); err != nil {
		return nil, 0, err
	}
	if links, size, err = get(); err != nil {
		return nil, 0, err
	}
	return links, size, i.AfterBlock(size, links)
}

// countedFetch gets and counts the blocks of one fetch. It skips reading leaves that this process
// has stored.
type countedFetch struct {
	session  ipld.NodeGetter
	store    blockIndex
	base     *baseDiff // may be nil
	progress *merkledag.ProgressTracker
	client   *merkledag.ProgressTracker // of a command; may be nil
	// skip reports whether a block is the root of a base. It may be nil.
	skip func(context.Context, cid.Cid) (bool, error)
	cold *coldread.Reads // checks the cold blocks of a suspect store; may be nil

	local     blockstore.Blockstore
	onMissing func()        // may be nil
	missed    atomic.Bool   // a block was missing
	missing   missingBlocks // of a fetch from members only
	workers   chan struct{} // with an element for each read without a ticket
}

// visit gets a block, and returns its links and its size. The ticket may be nil.
func (f *countedFetch) visit(ctx context.Context, c cid.Cid,
	ticket *readahead.Ticket) ([]*ipld.Link, int, error) {
	if err := f.cold.CheckSuspect(ctx, c); err != nil {
		return nil, 0, err
	}
	if ticket != nil && f.isMissing(ctx, c) {
		links, size, err := f.read(ticket.Context(ctx), c)
		if !errors.Is(err, readahead.ErrDropped) {
			return links, size, err
		}
	}
	if c.Type() == cid.Raw || f.store.IsLeaf(c) {
		if size, err := f.store.Stored(c.Hash()); err == nil {
			f.count(size)
			return nil, size, nil
		}
	}
	if f.skip != nil && c.Type() != cid.Raw {
		if skipped, err := f.skip(ctx, c); skipped || err != nil {
			return nil, 0, err
		}
	}
	if !f.missed.Load() && f.isMissing(ctx, c) && !f.missed.Swap(true) && f.onMissing != nil {
		f.onMissing()
	}
	if err := syncs.Send(ctx, f.workers, struct{}{}); err != nil {
		return nil, 0, err
	}
	defer func() { <-f.workers }()
	return f.read(ctx, c)
}

func (f *countedFetch) isMissing(ctx context.Context, c cid.Cid) bool {
	here, err := f.local.Has(ctx, c) // the read reports a failure
	return err == nil && !here
}

// read is visit for a block that must be read or fetched.
func (f *countedFetch) read(ctx context.Context, c cid.Cid) ([]*ipld.Link, int, error) {
	fetching, release := exchange.WithPooledBuffer(ctx)
	defer release()
	node, err := f.session.Get(fetching, c)
	if missing, ok := errors.AsType[*MissingError](err); ok {
		f.missing.add(missing)
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	links, err := f.follow(ctx, node)
	return links, len(node.RawData()), err
}

// follow counts a block that was read, and returns its links.
func (f *countedFetch) follow(ctx context.Context, node ipld.Node) ([]*ipld.Link, error) {
	f.count(len(node.RawData()))
	return node.Links(), f.base.visit(ctx, node)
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
