package publicnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/dag/walker"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// This file announces new content: first its root, then every file and folder below it. Kubo's
// daily round adds the remaining blocks.
//
// Promise: an announcement survives an outage and a restart. Large folders have their own queue, so
// they delay no other pin. A new version announces only the parts that this node has not announced.

const (
	// smallTree is the number of new files and folders up to which a pin uses the urgent queue.
	smallTree = 256
	// smallUpload is the number of blocks of an unpinned upload that use the urgent queue.
	smallUpload = 16
	// maxBatch bounds the blocks that a batch collects before it sends them.
	maxBatch = 1 << 17
	// freshFor is the age up to which an announcement is not repeated. It exceeds kubo's round.
	freshFor = 24 * time.Hour

	// unfinishedPrefix is followed by the root of a tree whose announcement has begun.
	unfinishedPrefix = "/underlay/announcing"
)

// Pinned announces a pin that this peer has just completed, if that is this member's task. It never
// waits.
func (s *Service) Pinned(c cid.Cid) {
	if s.strategy.roots {
		s.urgent.add(job{c, newPin})
	}
}

// Unpinned returns the context for a request that stores blocks without a pin. They are announced
// once.
func (s *Service) Unpinned(ctx context.Context) context.Context {
	if !s.strategy.unpinned {
		return ctx
	}
	var stored atomic.Int64
	return exchange.OnStored(ctx, func(fresh []blocks.Block) {
		for _, b := range fresh {
			if stored.Add(1) <= smallUpload {
				s.urgent.add(job{b.Cid(), block})
			} else {
				s.backlog.add(job{b.Cid(), block})
			}
		}
	})
}

// serveQueues announces the jobs of both queues until ctx ends.
func (s *Service) serveQueues(ctx context.Context) {
	report := func(err error) {
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Warn("cannot announce new content; the daily round will", "error", err)
		}
	}
	report(s.resume(ctx))
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		s.backlog.serve(ctx, 2, func(jobs []job) { report(s.announce(ctx, jobs, false)) })
	})
	s.urgent.serve(ctx, 16, func(jobs []job) { report(s.announce(ctx, jobs, true)) })
}

// pinJob returns the job for a local pin.
func (s *Service) pinJob(c cid.Cid, status clusterapi.IPFSPinStatus) job {
	if s.strategy.descendants && status == clusterapi.IPFSPinStatusRecursive && c.Type() != cid.Raw {
		return job{c, tree}
	}
	return job{c, block}
}

// announce announces the roots of some jobs, and then their files and folders. The urgent queue
// passes large trees to the backlog.
func (s *Service) announce(ctx context.Context, jobs []job, urgent bool) error {
	var roots []cid.Cid
	var trees []job
	for _, j := range jobs {
		if j.scope == newPin {
			status, err := s.o.Pins.Status(ctx, j.root)
			if err != nil || !s.announcesPin(j.root, true) {
				continue // after an error, a review finds the pin
			}
			j = s.pinJob(j.root, status)
		}
		if !dags.IsInline(j.root) && !s.isFresh(ctx, j.root) {
			roots = append(roots, j.root)
		}
		if j.scope != block {
			trees = append(trees, j)
		}
	}
	// A full disk must not stop announcements.
	unmarked := s.setUnfinished(ctx, trees, true)
	if err := s.deliver(ctx, roots); err != nil {
		return err
	}
	done, err := s.announceDescendants(ctx, trees, urgent)
	if err != nil {
		return err
	}
	return errors.Join(unmarked, s.setUnfinished(ctx, done, false))
}

// announceDescendants announces the files and folders of trees, and returns the finished ones.
func (s *Service) announceDescendants(ctx context.Context, trees []job,
	urgent bool) (done []job, err error) {
	var batch []cid.Cid
	for _, j := range trees {
		begin := len(batch)
		tooLarge := func() bool { return urgent && len(batch)-begin > smallTree }
		failure := s.walk(ctx, j.root, j.scope != resumedTree, func(c cid.Cid) bool {
			if j.scope != resumedTree || !s.isFresh(ctx, c) {
				batch = append(batch, c)
			}
			if !urgent && len(batch) == maxBatch {
				err = s.deliver(ctx, batch)
				batch = nil
			}
			return err == nil && !tooLarge()
		})
		if err = errors.Join(err, failure); err != nil {
			return nil, err
		}
		if tooLarge() {
			batch = batch[:begin]
			s.backlog.add(j)
		} else {
			done = append(done, j)
		}
	}
	return done, s.deliver(ctx, batch)
}

// walk visits the local files and folders below a root, until visit returns false. With onlyNew it
// skips the recently announced ones, and everything below them.
func (s *Service) walk(ctx context.Context, root cid.Cid, onlyNew bool,
	visit func(cid.Cid) bool) error {
	store := s.o.Node.Blockstore
	read := walker.NodeFetcherFromBlockstore(store)
	visited := &tracker{Visits: dags.Visits{Dir: s.o.Node.Repo.Path(), AnyVersion: true}}
	defer visited.Close()
	err := walker.WalkEntityRoots(ctx, root,
		func(ctx context.Context, c cid.Cid) ([]cid.Cid, walker.EntityType, error) {
			if c.Type() == cid.Raw {
				return nil, walker.EntityFile, nil
			}
			return read(ctx, c)
		},
		func(c cid.Cid) bool { return c == root || visit(c) },
		walker.WithVisitedTracker(visited),
		walker.WithLocality(func(ctx context.Context, c cid.Cid) (bool, error) {
			if onlyNew && c != root && s.isFresh(ctx, c) {
				return false, nil
			}
			return store.Has(ctx, c)
		}))
	return errors.Join(err, visited.err)
}

// tracker implements walker.VisitedTracker, which cannot fail. The walk skips the blocks whose
// lookup fails, and its caller must return err.
type tracker struct {
	dags.Visits
	err error
}

// Visit implements walker.VisitedTracker.
func (t *tracker) Visit(c cid.Cid) bool {
	added, err := t.Add(c)
	t.err = cmp.Or(t.err, err)
	return added
}

// Has implements walker.VisitedTracker.
func (t *tracker) Has(c cid.Cid) bool {
	found, err := t.Visits.Has(c)
	t.err = cmp.Or(t.err, err)
	return found || err != nil
}

// isFresh reports whether this node has announced a block recently, as far as it can tell.
func (s *Service) isFresh(ctx context.Context, c cid.Cid) bool {
	at, err := ipfs.LastAnnounced(ctx, s.o.Node, c)
	return err == nil && time.Since(at) < freshFor
}

// setUnfinished adds or removes the marks from which resume finds interrupted trees.
func (s *Service) setUnfinished(ctx context.Context, trees []job, unfinished bool) error {
	if len(trees) == 0 {
		return nil
	}
	batch, err := s.o.Node.Repo.Datastore().Batch(ctx)
	for _, j := range trees {
		key := datastore.RawKey(unfinishedPrefix + "/" + j.root.String())
		if err == nil && unfinished {
			err = batch.Put(ctx, key, nil)
		} else if err == nil {
			err = batch.Delete(ctx, key)
		}
	}
	if err == nil {
		err = batch.Commit(ctx)
	}
	if err != nil {
		return fmt.Errorf("record the progress of announcements: %w", err)
	}
	return nil
}

// resume queues the trees whose announcement the last process did not finish.
func (s *Service) resume(ctx context.Context) error {
	if s.strategy == (strategy{}) {
		return nil
	}
	marks := query.Query{Prefix: unfinishedPrefix, KeysOnly: true}
	for mark, err := range datastore.QueryIter(ctx, s.o.Node.Repo.Datastore(), marks) {
		if err != nil {
			return fmt.Errorf("list unfinished announcements: %w", err)
		}
		if root, err := cid.Decode(datastore.RawKey(mark.Key).BaseNamespace()); err == nil {
			s.backlog.add(job{root, resumedTree})
		}
	}
	return nil
}
