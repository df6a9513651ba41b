package reconcile

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// parkAfter is how long an attempt may wait for a block before it gives up its slot, so that pins
	// with unavailable blocks do not block the others.
	parkAfter = time.Second
	// rootTimeoutMin is the timeout for fetching the root of a pin at the first attempt, while other
	// pins wait. It doubles with each attempt, up to rootTimeoutMax.
	rootTimeoutMin = 5 * time.Second
	rootTimeoutMax = time.Minute
	// maxParked bounds the attempts without a slot.
	maxParked = 1024
	// maxIdle bounds the goroutines that wait for another attempt.
	maxIdle = 64
)

var (
	errUnwanted  = errors.New("the pinset no longer wants it here")
	errReplaced  = errors.New("the fetch of its next version needs it")
	errAllParked = fmt.Errorf("%w, and %d others wait already", ipfs.ErrNoProgress, maxParked)
)

// dispatch starts an attempt for each queued CID, using one slot each. It reuses the goroutines of
// earlier attempts, because a new stack would have to grow to 32 KiB for each pin.
func (r *Reconciler) dispatch(ctx context.Context, g *errgroup.Group) {
	next := make(chan cid.Cid)
	defer close(next)
	var idle atomic.Int32
	for {
		select {
		case r.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		c, err := r.queue.take(ctx)
		if err != nil {
			<-r.slots
			return
		}
		select {
		case next <- c:
			continue
		default:
		}
		g.Go(func() error {
			for more := true; more; idle.Add(-1) {
				r.try(ctx, c)
				if more = idle.Add(1) <= maxIdle; more {
					c, more = <-next
				}
			}
			return nil
		})
	}
}

// try makes one attempt to reconcile c. The caller has taken a slot, and c from the queue.
func (r *Reconciler) try(ctx context.Context, c cid.Cid) {
	a := attempt{Reconciler: r, cid: c, release: sync.OnceFunc(func() { <-r.slots })}
	defer func() { a.release() }()
	err := a.run(ctx)
	if ctx.Err() == nil {
		r.finishAttempt(c, err)
	}
	r.queue.done(c)
}

// attempt brings the local pin of one CID in line with the pinset.
type attempt struct {
	*Reconciler
	cid     cid.Cid
	release func()         // frees the slot; may be called twice
	waiting bool           // the attempt waits for blocks, and has released its slot
	fetched clusterapi.Pin // the pin whose blocks are all here; undefined before a fetch
	base    clusterapi.Cid // the local pin whose blocks that fetch has skipped; may be undefined
	next    cid.Cid        // the version that has replaced this removed one; may be undefined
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
		found, err := a.fetchRoot(ctx, missing)
		if err == nil && !found {
			if err = a.fetchRest(ctx, missing); err == nil {
				a.fetched = missing
			}
		}
		if err != nil && !errors.Is(err, errUnwanted) {
			return err
		}
	}
}

// decide pins or unpins to match the pinset. If blocks are missing, it returns the pin to fetch.
func (a *attempt) decide(ctx context.Context) (missing clusterapi.Pin, err error) {
	defer a.pins.LockAll([]clusterapi.Cid{clusterapi.NewCid(a.cid), a.base})()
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
		err := a.pins.PinOnto(ctx, pin, a.base)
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

// fetchRoot fetches the root of a pin if it is missing, and reports whether it did. The root may be
// on no peer, so the fetch takes no slot, and its timeout is short while other pins wait.
func (a *attempt) fetchRoot(ctx context.Context, pin clusterapi.Pin) (found bool, err error) {
	here, err := a.node.Blockstore.Has(ctx, pin.Cid.Cid)
	if here || err != nil {
		return false, err
	}
	progress := a.setStatus(a.cid, clusterapi.TrackerStatusPinning)
	began := time.Now()
	select {
	case a.parked <- struct{}{}:
	case <-ctx.Done():
		return false, ctx.Err()
	}
	a.check.attempted(a.cid)
	a.release()
	op, _ := a.operation(a.cid)
	timeout := syncs.Backoff(rootTimeoutMin, rootTimeoutMax, op.attempts)
	root := pin
	root.MaxDepth = 0
	watch := func(idle time.Duration) error {
		if err := a.stillWanted(ctx); err != nil {
			return err
		}
		if idle > timeout && len(a.parked) == cap(a.parked) {
			return fmt.Errorf("%w for %s, and other pins are waiting", ipfs.ErrNoProgress, timeout)
		}
		return ipfs.GiveUpWhenStalled(idle)
	}
	o := ipfs.FetchOptions{Progress: progress, Watch: watch}
	// The search for a root also finds the nodes for the blocks below it, and bitswap asks an origin
	// only for the blocks that are wanted when it connects. Each holder needs both for itself.
	if single := pin.MaxDepth == 0 || pin.Cid.Type() == cid.Raw; single && len(pin.Origins) == 0 {
		o.Sharing = a.sharing(pin)
	}
	err = a.pins.FetchOnto(ctx, root, o)
	a.traceFetch(a.cid, began, err)
	<-a.parked
	if err != nil {
		return false, err
	}
	select {
	case a.slots <- struct{}{}:
	case <-ctx.Done():
		return false, ctx.Err()
	}
	a.release = sync.OnceFunc(func() { <-a.slots })
	return true, nil
}

// fetchRest fetches the missing blocks of a pin.
func (a *attempt) fetchRest(ctx context.Context, pin clusterapi.Pin) (err error) {
	a.fetched = clusterapi.Pin{}
	a.base, err = a.baseOf(ctx, pin)
	if err != nil {
		return err
	}
	progress := a.setStatus(a.cid, clusterapi.TrackerStatusPinning)
	began := time.Now()
	err = a.pins.FetchOnto(blocks.AsCopies(ctx), pin, ipfs.FetchOptions{Sharing: a.sharing(pin),
		Base: a.base, Progress: progress, OnMissing: func() { a.markIncomplete(a.cid) },
		Watch: func(idle time.Duration) error { return a.watch(ctx, idle) }})
	a.traceFetch(a.cid, began, err)
	if a.waiting {
		<-a.parked
		a.waiting = false
	}
	return err
}

// sharing returns nil if this peer downloads a pin alone. While no fetch can be parked, a short
// wait for another holder would end the attempt.
func (a *attempt) sharing(pin clusterapi.Pin) ipfs.Sharing {
	if a.share == nil || len(a.parked) == cap(a.parked) {
		return nil
	}
	return a.share(pin)
}

// stillWanted returns errUnwanted when the pinset no longer wants the pin on this peer.
func (a *attempt) stillWanted(ctx context.Context) error {
	_, wanted, err := a.wanted(ctx, a.cid)
	if err == nil && !wanted {
		err = errUnwanted
	}
	return err
}

// watch checks a fetch once a second. A fetch without progress gives up its slot.
func (a *attempt) watch(ctx context.Context, idle time.Duration) error {
	if err := a.stillWanted(ctx); err != nil {
		return err
	}
	if idle >= parkAfter && !a.waiting {
		select {
		case a.parked <- struct{}{}:
		default:
			return errAllParked
		}
		a.waiting = true
		a.check.attempted(a.cid)
		a.release()
	}
	return ipfs.GiveUpWhenStalled(idle)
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
