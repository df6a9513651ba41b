package reconcile

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/peer/ipfs"
)

// maxIdle bounds the goroutines that wait for another attempt.
const maxIdle = 64

var (
	errUnwanted = errors.New("the pinset no longer wants it here")
	errReplaced = errors.New("the fetch of its next version needs it")
	errRestart  = errors.New("the members are asked again first")
)

// dispatch starts an attempt for each queued CID, using one slot each. It reuses the goroutines of
// earlier attempts, because a new stack would have to grow to 32 KiB for each pin.
func (r *Reconciler) dispatch(ctx context.Context, g *errgroup.Group) {
	next := make(chan task)
	defer close(next)
	var idle atomic.Int32
	for {
		select {
		case r.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		t, err := r.queue.take(ctx)
		if err != nil {
			<-r.slots
			return
		}
		select {
		case next <- t:
			continue
		default:
		}
		g.Go(func() error {
			for more := true; more; idle.Add(-1) {
				r.try(ctx, t)
				if more = idle.Add(1) <= maxIdle; more {
					t, more = <-next
				}
			}
			return nil
		})
	}
}

// try makes one attempt with the blocks of the members. The caller has taken a slot, and the task.
func (r *Reconciler) try(ctx context.Context, t task) {
	a := attempt{Reconciler: r, cid: t.cid, release: sync.OnceFunc(func() { <-r.slots })}
	defer func() { a.release() }()
	err := a.run(ctx)
	if missing, ok := errors.AsType[*ipfs.MissingError](err); ok {
		if err = r.postpone(ctx, t, missing); err == nil {
			return
		}
	}
	r.endAttempt(ctx, t.cid, err)
}

// dispatchSearches starts an attempt with the wider network for each CID of a lane.
func (r *Reconciler) dispatchSearches(ctx context.Context, g *errgroup.Group, lane *searchLane) {
	for {
		c, err := lane.take(ctx)
		if err != nil {
			return
		}
		if !r.queue.claim(c) { // the other attempt adds c to a lane again, if necessary
			lane.done()
			continue
		}
		g.Go(func() error { r.search(ctx, c, lane); return nil })
	}
}

// search makes one attempt with the wider network. The caller has taken c, and a slot of the lane.
func (r *Reconciler) search(ctx context.Context, c cid.Cid, lane *searchLane) {
	a := attempt{Reconciler: r, cid: c, lane: lane, release: func() {}}
	err := a.run(ctx)
	if errors.Is(err, errRestart) {
		r.setStatus(c, clusterapi.TrackerStatusPinQueued)
		r.queue.done(c)
		lane.done()
		return
	}
	r.endAttempt(ctx, c, err)
	switch {
	case errors.Is(err, ipfs.ErrNoProgress):
		lane.finish(inVain)
	case a.extended:
		lane.finish(foundLate)
	default:
		lane.finish(foundSoon)
	}
}

// endAttempt records the result of an attempt, and returns c to the queue.
func (r *Reconciler) endAttempt(ctx context.Context, c cid.Cid, err error) {
	if ctx.Err() == nil {
		r.finishAttempt(c, err)
	} else {
		r.markQueued(c) // for the checkpoint
	}
	r.queue.done(c)
}

// attempt brings the local pin of one CID in line with the pinset.
type attempt struct {
	*Reconciler
	cid     cid.Cid
	lane    *searchLane    // nil: the attempt asks only the members
	release func()         // frees the slot; may be called twice
	fetched clusterapi.Pin // the pin whose blocks are all here; undefined before a fetch
	next    cid.Cid        // the version that has replaced this removed one; may be undefined

	bases    []clusterapi.Cid // the local pins whose blocks the fetch has skipped
	extended bool             // the search for a block has run beyond its short timeout
}

func (a *attempt) run(ctx context.Context) error {
	defer a.endHold(a.cid)
	for {
		missing, err := a.decide(ctx)
		if errors.Is(err, errReplaced) {
			a.awaitSuccessor(ctx)
			continue
		}
		if err != nil || !missing.Defined() {
			return err
		}
		if err := a.fetch(ctx, missing); err != nil && !errors.Is(err, errUnwanted) {
			return err
		}
	}
}

// decide pins or unpins to match the pinset. If blocks are missing, it returns the pin to fetch.
func (a *attempt) decide(ctx context.Context) (missing clusterapi.Pin, err error) {
	defer a.pins.LockAll([]clusterapi.Cid{clusterapi.NewCid(a.cid)}, a.bases...)()
	pin, wanted, err := a.wanted(ctx, a.cid)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	if !wanted {
		a.setStatus(a.cid, clusterapi.TrackerStatusUnpinning)
		if a.heldElsewhere(pin) {
			return clusterapi.Pin{}, a.keepSurplus(ctx, a.cid)
		}
		if a.findSuccessor(ctx) {
			return clusterapi.Pin{}, errReplaced
		}
		return clusterapi.Pin{}, a.unpin(ctx, a.cid)
	}
	missing, err = a.pinIfWhole(ctx, pin)
	if err == nil && !missing.Defined() {
		a.surplus.remove(a.cid) // the local pin protects the blocks
	}
	return missing, err
}

// pinIfWhole pins locally, or returns the pin if blocks are missing.
func (a *attempt) pinIfWhole(ctx context.Context,
	pin clusterapi.Pin) (missing clusterapi.Pin, err error) {
	held, err := a.pins.Prove(ctx, pin)
	if held || err != nil {
		return clusterapi.Pin{}, err
	}
	if !a.keepHold(a.cid) { // a collection may have removed the fetched blocks
		a.fetched = clusterapi.Pin{}
	}
	if a.fetched.Defined() && a.fetched.MaxDepth == pin.MaxDepth {
		err := a.pins.PinOnto(ctx, pin, a.bases...)
		if !errors.Is(err, ipfs.ErrBaseGone) {
			return clusterapi.Pin{}, err
		}
		a.fetched = clusterapi.Pin{}
	}
	if whole, err := a.pins.IsSingleStoredBlock(ctx, pin); !whole || err != nil {
		return pin, err
	}
	return clusterapi.Pin{}, a.pins.PinLocally(ctx, pin)
}

// stillWanted returns errUnwanted when the pinset no longer wants the pin on this peer.
func (a *attempt) stillWanted(ctx context.Context) error {
	_, wanted, err := a.wanted(ctx, a.cid)
	if err == nil && !wanted {
		err = errUnwanted
	}
	return err
}

// keepHold protects the blocks that the attempt at c finds or fetches. It reports whether they were
// protected already. The caller holds the CID's lock.
func (r *Reconciler) keepHold(c cid.Cid) (kept bool) {
	if _, kept = r.holds.Load(c); !kept {
		r.holds.Store(c, r.pins.Hold(c))
	}
	return kept
}

// endHold stops protecting the blocks of the attempt at c from garbage collection.
func (r *Reconciler) endHold(c cid.Cid) {
	if release, held := r.holds.LoadAndDelete(c); held {
		release.(func())()
	}
}
