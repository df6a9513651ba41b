package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const (
	// followPause lets several changes accumulate before the next run.
	followPause = 500 * time.Millisecond
	// retryPause is the pause before another attempt to complete a tree.
	retryPause = 2 * time.Second
	// catchUpTimeout bounds how long a collection waits for this peer to have the tree.
	catchUpTimeout = 20 * time.Second
)

// ErrBehind reports a peer that does not have the cluster's files yet.
var ErrBehind = httperr.With(http.StatusServiceUnavailable,
	errors.New("this peer has not caught up with the cluster's files; try again later"))

// Serve fetches the trees from the other members after every change, until ctx ends.
func (f *Files) Serve(ctx context.Context) error {
	if f.opts.Edge {
		return f.serveAsEdge(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	var filling sync.WaitGroup
	defer filling.Wait()
	defer cancel()
	filling.Go(func() { f.serveGaps(ctx) })
	return records.Follow(ctx, f.opts.Consensus, space.Files, f.opts.Logger, "fetch the files",
		loops.Long, f.fetchAll)
}

// fetchAll returns when this peer has the trees that it has applied. A caller that waits for
// this peer to catch up ends its pauses.
func (f *Files) fetchAll(ctx context.Context) error {
	for loop := loops.Of(ctx); ; {
		err := f.followAll(ctx)
		loop.Fail(err)
		if err == nil {
			loop.Sleep(ctx, followPause, f.wake)
			return nil
		}
		// A full peer already raises an alert.
		if ctx.Err() == nil && !errors.Is(err, errInconclusive) && !errors.Is(err, syscall.ENOSPC) {
			f.opts.Logger.Warn("could not fetch the cluster's files; trying again", "error", err)
		}
		if !loop.Sleep(ctx, retryPause, f.wake) {
			return nil
		}
	}
}

func (f *Files) followAll(ctx context.Context) error {
	return f.eachSystem(func(s *fileSystem, now tree) error { return s.follow(ctx, now) })
}

// follow fetches the tree that this peer has applied.
func (s *fileSystem) follow(ctx context.Context, now tree) error {
	before := s.held.current()
	if now.Revision == before.Revision {
		return nil
	}
	// A collection waits for this call, so the call must not wait for a collection.
	ctx = blocks.WithoutWaiting(exchange.Bulk(ctx))
	d := s.fetchingDiff(ctx, true)
	added, err := d.find(ctx, before.Root, now.Root)
	if errors.Is(err, syscall.ENOSPC) && s.gcWaiting.Load() {
		return cmp.Or(s.findPartial(ctx, before, now), err)
	}
	if err != nil {
		return fmt.Errorf("fetch the tree %s: %w", now.Root, err)
	}
	lock := s.blocks.PinLock(ctx)
	defer lock.Unlock(ctx)
	if err := s.makeDurable(ctx, added); err != nil {
		return err
	}
	return s.held.set(ctx, now, d.gaps...)
}

// findPartial protects the local blocks of a tree that does not fit, so that a collection can free
// space. It reads the missing directories from the members, and stores nothing.
func (s *fileSystem) findPartial(ctx context.Context, before, now tree) error {
	ctx = blocks.CacheOnly(ctx)
	source := s.blocks.members.NewSource()
	quorum := s.absenceQuorum(ctx)
	d := &dagDiff{old: s.blocks.links,
		new: func(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
			links, err := s.blocks.links(ctx, c)
			if !ipld.IsNotFound(err) || c.Type() == cid.Raw {
				return links, err
			}
			block, err := fetch(ctx, source, quorum, c)
			if err != nil {
				return nil, err
			}
			return dags.DecodeLinks(block)
		}}
	found, err := d.find(ctx, before.Root, now.Root)
	if err == nil {
		s.gcWaiting.Store(false)
		s.held.setPartial(partialTree{now.Revision, found})
	}
	return err
}

// errCollected reports that a collection has removed blocks of a tree before it was complete.
var errCollected = errors.New("a collection removed newly fetched blocks")

// makeDurable syncs fetched blocks, if all of them are still here. The caller has the pin lock.
func (s *fileSystem) makeDurable(ctx context.Context, added []cid.Cid) error {
	for _, c := range added {
		has, err := s.blocks.Has(ctx, c)
		if err != nil {
			return fmt.Errorf("look for block %s: %w", c, err)
		}
		if !has {
			return errCollected
		}
	}
	if err := s.opts.Sync(ctx); err != nil {
		return fmt.Errorf("sync the blocks of the files: %w", err)
	}
	return nil
}

// CatchUp returns when this peer has the trees that it has applied, or is full and knows which of
// their blocks it has. Collecting before that could remove blocks that no other peer has, because a
// directory above them is missing here.
func (f *Files) CatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, catchUpTimeout, ErrBehind)
	defer cancel()
	return f.eachSystem(func(s *fileSystem, now tree) error { return s.catchUp(ctx, now) })
}

func (s *fileSystem) catchUp(ctx context.Context, now tree) error {
	for {
		grew := s.held.changed.Next()
		if s.released.Load() || s.held.covers(now.Revision) {
			return nil
		}
		s.gcWaiting.Store(true)
		syncs.Notify(s.wake)
		select {
		case <-grew:
		case <-ctx.Done():
			return fmt.Errorf("hold the files: %w", context.Cause(ctx))
		}
	}
}

// IsComplete reports whether this peer has every tree completely, as of the last acknowledged
// change. It waits for a running fetch like CatchUp.
func (f *Files) IsComplete(ctx context.Context) (bool, error) {
	if f.opts.Edge {
		return false, nil // it gives up its copy
	}
	if err := f.opts.Consensus.Barrier(ctx); err != nil {
		return false, err
	}
	if err := f.CatchUp(ctx); err != nil {
		return false, err
	}
	if err := f.Check(ctx); err != nil {
		return false, err
	}
	if err := f.opts.Doubt(); err != nil {
		return false, err
	}
	whole := true
	err := f.eachSystem(func(s *fileSystem, _ tree) error {
		whole = whole && !s.held.isPartial() && s.noMemberHasGaps(ctx)
		return nil
	})
	if err != nil {
		return false, err
	}
	return whole, nil
}
