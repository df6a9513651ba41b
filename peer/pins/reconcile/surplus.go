package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// surplusWorkers is the number of pins whose holders are asked concurrently.
	surplusWorkers = 32
	// confirmMax is the longest pause between two requests to the holders of a pin.
	confirmMax = time.Minute
)

// surplus tracks this peer's copies of pins that are assigned to other members. The holders may
// not have fetched the pin yet, so such a copy may be the last one. It is protected until enough
// holders have confirmed theirs.
type surplus struct {
	queue *queue

	mu     sync.Mutex
	copies map[cid.Cid]*surplusCopy
	since  time.Time // when copies was last empty
}

type surplusCopy struct {
	release  func() // lets garbage collection remove the copy's blocks
	attempts int    // failed attempts to get the holders' confirmations
}

func newSurplus() *surplus {
	return &surplus{queue: newQueue(), copies: make(map[cid.Cid]*surplusCopy)}
}

// add records a copy. It calls protect if the copy is new.
func (s *surplus) add(c cid.Cid, protect func(cid.Cid) (release func())) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.copies) == 0 {
		s.since = time.Now()
	}
	if s.copies[c] == nil {
		s.copies[c] = &surplusCopy{release: protect(c)}
	}
	s.queue.add(c, changed)
}

// remove forgets a copy, and ends its protection.
func (s *surplus) remove(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kept := s.copies[c]; kept != nil {
		kept.release()
		delete(s.copies, c)
	}
}

// postpone schedules the next request about a copy that still exists.
func (s *surplus) postpone(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kept := s.copies[c]; kept != nil {
		s.queue.addAfter(c, syncs.Backoff(retryMin, confirmMax, kept.attempts))
		kept.attempts++
	}
}

func (s *surplus) has(c cid.Cid) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copies[c] != nil
}

func (s *surplus) list() []cid.Cid {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.copies))
}

// SurplusAge returns for how long this peer has had copies that it gives up once their holders
// confirm. Copies that stay for more than a minute use their space like any other.
func (r *Reconciler) SurplusAge() time.Duration {
	r.surplus.mu.Lock()
	defer r.surplus.mu.Unlock()
	if len(r.surplus.copies) == 0 {
		return 0
	}
	return min(time.Since(r.surplus.since), confirmMax)
}

// heldElsewhere reports whether a pin has blocks, and is assigned to other members only. An
// undefined pin is not in the pinset.
func (r *Reconciler) heldElsewhere(pin clusterapi.Pin) bool {
	return pin.Defined() && pin.Type != clusterapi.MetaType && !r.Wants(pin)
}

// hasCopy reports whether this peer has a local pin of c, or at least its root block. A power cut
// may have removed the local pin.
func (r *Reconciler) hasCopy(ctx context.Context, c cid.Cid) (bool, error) {
	if pinned, err := r.isPinned(ctx, c); pinned || err != nil {
		return pinned, err
	}
	stored, err := r.node.HasBlock(blocks.CacheOnly(ctx), c) // a cached block stays cached
	if err != nil {
		return false, fmt.Errorf("look for the block %s: %w", c, err)
	}
	return stored, nil
}

func (r *Reconciler) isPinned(ctx context.Context, c cid.Cid) (bool, error) {
	status, err := r.pins.Status(ctx, c)
	if err != nil {
		return false, fmt.Errorf("read the local pin of %s: %w", c, err)
	}
	return status != clusterapi.IPFSPinStatusUnpinned, nil
}

// keepSurplus protects this peer's copy of a pin that is held elsewhere, if there is one. The
// caller holds the CID's lock.
func (r *Reconciler) keepSurplus(ctx context.Context, c cid.Cid) error {
	here, err := r.hasCopy(ctx, c)
	if err != nil || !here {
		return err
	}
	r.surplus.add(c, r.pins.Hold)
	return nil
}

// serveSurplus gives up the surplus copies as their holders confirm, until ctx ends.
func (r *Reconciler) serveSurplus(ctx context.Context) error {
	var workers errgroup.Group
	workers.SetLimit(surplusWorkers)
	start := func() (context.Context, *loops.Loop) {
		return loops.Start(ctx, "give up surplus copies", loops.Quick)
	}
	_, results := start() // outlives the workers, so that their failures add up
	defer results.Stop()
	for {
		next, err := r.surplus.queue.take(ctx)
		if err != nil {
			return workers.Wait()
		}
		c := next.cid
		workers.Go(func() error {
			ctx, own := start() // shows if this worker hangs
			defer own.Stop()
			own.Begin()
			err := r.dropIfConfirmed(ctx, ctx, c)
			results.Begin()
			results.Fail(err)
			results.End()
			if err != nil && ctx.Err() == nil {
				r.log.Warn("cannot remove a surplus copy; retrying", "cid", c, "error", err)
			}
			r.surplus.postpone(c)
			r.surplus.queue.done(c)
			return nil
		})
	}
}

// dropIfConfirmed removes the surplus copy of c if enough holders confirm theirs. This is the only
// place where a peer gives up a pin that still exists. The caller holds no lock.
//
// The confirmations are valid for one revision of the pin. A later revision may make this peer a
// holder again, and another peer may then drop its copy because of this one.
//
// The end of asking ends only the wait for the holders.
func (r *Reconciler) dropIfConfirmed(ctx, asking context.Context, c cid.Cid) error {
	before, err := r.feed.Local().Entry(ctx, clusterapi.NewCid(c))
	if err != nil {
		return fmt.Errorf("read pin %s: %w", c, err)
	}
	if !r.heldElsewhere(before.Pin) || !r.confirmed(asking, before.Pin, before.Revision) {
		return nil
	}
	defer r.pins.Lock(c)()
	r.dropMu.Lock()
	defer r.dropMu.Unlock()
	now, err := r.feed.Local().Entry(ctx, clusterapi.NewCid(c))
	if err != nil {
		return fmt.Errorf("read pin %s: %w", c, err)
	}
	if now.Revision != before.Revision {
		return nil // the change has queued c again
	}
	whole, err := r.isPinned(ctx, c)
	if err != nil {
		return err
	}
	if err := r.unpin(ctx, c); err != nil {
		return err
	}
	if whole && r.onRelease != nil {
		r.onRelease(c, now.Bytes)
	}
	return nil
}

// unpin removes the local pin of c, and the protection of its surplus copy or its running fetch.
// The caller holds the CID's lock.
func (r *Reconciler) unpin(ctx context.Context, c cid.Cid) error {
	if err := r.pins.Unpin(ctx, c); err != nil {
		return err
	}
	r.surplus.remove(c)
	r.endHold(c)
	return nil
}
