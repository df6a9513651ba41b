package files

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// A gap is a block of a held tree that no member had, or that this peer has lost. It may arrive
// later, as after a restore. Following skips the unchanged parts of a tree, so this file fetches
// such blocks.

const (
	// maxGaps bounds the gaps of a tree that a peer polls. A walk finds the others.
	maxGaps = 256
	// gapWorkers is the number of gaps that IsComplete asks for concurrently.
	gapWorkers = 64
	// The pause between two polls grows from firstPoll to lastPoll.
	firstPoll = time.Second
	lastPoll  = 15 * time.Second
	// walkEvery is the longest time between two walks of the trees with gaps.
	walkEvery = time.Hour
)

// serveGaps fills the gaps of all trees, until ctx ends.
func (f *Files) serveGaps(ctx context.Context) {
	ctx = blocks.WithoutWaiting(exchange.Bulk(ctx))
	ctx, loop := loops.Start(ctx, "fill the gaps of the files", loops.Long)
	defer loop.Stop()
	loop.Begin()
	walked := time.Now()
	for polls := 0; ; polls++ {
		began := time.Now()
		due := began.Sub(walked) > walkEvery
		if due {
			walked = began
		}
		for _, s := range f.openSystems() {
			if !s.held.hasGaps() || !due && !s.mayFillGap(ctx) {
				continue
			}
			if err := s.fillGaps(ctx); err != nil && ctx.Err() == nil {
				loop.Fail(err)
				f.opts.Logger.Debug("cannot fetch the late blocks of the files; retrying", "error", err)
			}
		}
		if !slices.ContainsFunc(f.openSystems(), func(s *fileSystem) bool { return s.held.hasGaps() }) {
			polls = 0
		}
		// A walk reads the whole tree, so rest longer after a long round.
		rest := min(4*time.Since(began), walkEvery)
		if !loop.Tick(ctx, max(syncs.Backoff(firstPoll, lastPoll, polls), rest)) {
			return
		}
	}
}

// Check looks up the blocks of the held trees, once after each loss in the store. A tree that has
// lost blocks gets a gap, so that it is fetched again, and does not count as whole until then.
func (f *Files) Check(ctx context.Context) error {
	f.checkMu.Lock()
	defer f.checkMu.Unlock()
	losses := f.opts.Losses()
	if losses == f.checked {
		return nil
	}
	for _, s := range f.openSystems() {
		root := s.held.current().Root
		if root == emptyTree().Root {
			continue
		}
		whole, err := f.opts.HasTree(ctx, root)
		if err == nil && !whole {
			err = s.held.addRootGap(ctx)
		}
		if err != nil {
			return err
		}
	}
	f.checked = losses
	return nil
}

// mayFillGap reports whether this peer or a member has one of the gaps by now.
func (s *fileSystem) mayFillGap(ctx context.Context) bool {
	source := s.blocks.members.NewSource()
	_, gaps, _ := s.held.withGaps()
	return slices.ContainsFunc(gaps, func(c cid.Cid) bool {
		if here, _ := s.blocks.Has(ctx, c); here { // the next poll repeats a failed read
			return true
		}
		block, _, _ := source.Get(ctx, c)
		return block != nil
	})
}

// noMemberHasGaps reports whether all live members have reported every missing block as absent.
func (s *fileSystem) noMemberHasGaps(ctx context.Context) bool {
	_, gaps, _ := s.held.withGaps()
	if len(gaps) == 0 {
		return true
	}
	stores, err := s.opts.Stores(ctx)
	if err != nil {
		return false
	}
	live := 1 // this peer
	for _, id := range stores {
		if id != s.opts.ID && s.opts.Alive(id) {
			live++
		}
	}
	source := s.blocks.members.NewSource()
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(gapWorkers)
	for _, c := range gaps {
		requests.Go(func() error {
			if here, err := s.blocks.Has(ctx, c); here || err != nil || ctx.Err() != nil {
				return ErrBehind
			}
			_, err := fetch(ctx, source, live, c)
			if errors.Is(err, errInconclusive) { // a bulk request waits longer for a slow member
				_, err = fetch(exchange.Bulk(ctx), source, live, c)
			}
			if !ipld.IsNotFound(err) {
				return ErrBehind
			}
			return nil
		})
	}
	return requests.Wait() == nil
}

// fillGaps walks the whole held tree, and fetches every block that a member has.
func (s *fileSystem) fillGaps(ctx context.Context) error {
	now, _, version := s.held.withGaps()
	d := s.fetchingDiff(ctx, false)
	found, err := d.find(ctx, emptyTree().Root, now.Root)
	if err != nil && !errors.Is(err, errInconclusive) { // those blocks remain gaps
		return err
	}
	lock := s.blocks.PinLock(ctx)
	defer lock.Unlock(ctx)
	if err := s.makeDurable(ctx, found); err != nil {
		return err
	}
	return s.held.replaceGaps(ctx, d.gaps, version)
}

// ReplicateTree copies the blocks of the trees with this root to a majority, as a change does. It
// is for blocks that arrive after their tree.
func (f *Files) ReplicateTree(ctx context.Context, root cid.Cid) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	var err error
	done := false                                          // one copy serves all such trees
	_ = f.eachSystem(func(s *fileSystem, now tree) error { // an unreadable tree has no root to compare
		if now.Root == root && !done {
			done, err = true, s.replicate(ctx, tree{emptyTree().Root, now.Revision}, root)
		}
		return nil
	})
	return err
}
