package reconcile

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// parkAfter is how long a fetch may wait for a block before it gives up its slot.
	parkAfter = time.Second
	// maxParked bounds the attempts that wait for members without a slot.
	maxParked = 1024
	// maxRootRequests bounds the roots that are requested from members at a time. More would fill the
	// scheduler's queue, and so delay heartbeats on a peer with little processor time.
	maxRootRequests = 64
	// searchTimeoutMin is the timeout for the first block of a pin's first search, while other pins
	// wait in its lane. The timeout doubles with each attempt, up to searchTimeoutMax.
	searchTimeoutMin = 5 * time.Second
	searchTimeoutMax = 15 * time.Second
)

var (
	errAllParked  = fmt.Errorf("%w, and %d others wait already", ipfs.ErrNoProgress, maxParked)
	errOthersWait = fmt.Errorf("%w in time, and other pins are waiting", ipfs.ErrNoProgress)
)

// fetch fetches the root of a pin if that is missing, and otherwise the other blocks.
func (a *attempt) fetch(ctx context.Context, pin clusterapi.Pin) error {
	hasRoot, err := a.node.HasBlock(ctx, pin.Cid.Cid)
	switch {
	case err != nil:
		return err
	case hasRoot:
		return a.fetchRest(ctx, pin)
	case a.lane != nil:
		return a.fetchBlock(ctx, pin, pin.Cid.Cid)
	}
	// Many roots are requested at a time, because each takes a round trip.
	if err := syncs.Send(ctx, a.rootRequests, struct{}{}); err != nil {
		return err
	}
	a.check.attempted(a.cid)
	a.release()
	err = a.fetchBlock(ctx, pin, pin.Cid.Cid)
	<-a.rootRequests
	if err != nil {
		return err
	}
	return a.takeSlot(ctx, a.slots)
}

func (a *attempt) takeSlot(ctx context.Context, slots chan struct{}) error {
	if err := syncs.Send(ctx, slots, struct{}{}); err != nil {
		return err
	}
	a.release = sync.OnceFunc(func() { <-slots })
	return nil
}

// fetchBlock fetches one block of a pin. A search ends early while other pins wait, unless its
// lane extends it.
func (a *attempt) fetchBlock(ctx context.Context, pin clusterapi.Pin, block cid.Cid) error {
	op, _ := a.operation(a.cid)
	timeout := syncs.Backoff(searchTimeoutMin, searchTimeoutMax, op.attempts)
	timeout += rand.N(timeout/2) - timeout/4 // searches that began together must not end together
	extended := false
	o := ipfs.FetchOptions{Watch: func(idle time.Duration) error {
		if idle > timeout && !extended && a.lane != nil && a.othersWait() {
			if extended = a.lane.extend(); !extended {
				return errOthersWait
			}
		}
		return a.checkFetch(ctx, idle)
	}}
	// The search for a root also finds the nodes for the blocks below it, and bitswap asks an origin
	// only for the blocks that are wanted when it connects. Each holder needs both for itself.
	if single := pin.MaxDepth == 0 || pin.Cid.Type() == cid.Raw; single && len(pin.Origins) == 0 {
		o.Sharing = a.sharing(pin)
	}
	pin.Cid, pin.MaxDepth = clusterapi.NewCid(block), 0
	err := a.runFetch(ctx, pin, o)
	if extended {
		a.extended = true
		a.lane.endExtension(err == nil)
	}
	return err
}

// othersWait reports whether pins wait in the lane of a search. A pin that was requested again
// during its search also belongs to the lane for such requests. A flood of those empties the other
// lanes, whose searches would then hold all slots of a gateway for the full timeout.
func (a *attempt) othersWait() bool {
	return a.lane.len() > 0 || a.lanes[repeated].len() > 0 && a.queue.isRequested(a.cid)
}

// fetchRest fetches the missing blocks of a pin whose root is here.
func (a *attempt) fetchRest(ctx context.Context, pin clusterapi.Pin) error {
	a.fetched, a.bases = clusterapi.Pin{}, nil
	if a.lane != nil {
		if err := a.beginDownload(ctx, pin); err != nil {
			return err
		}
		defer a.release()
	}
	base, err := a.baseOf(ctx, pin)
	if err != nil {
		return err
	}
	linked, parked := new(ipfs.LinkedBases), false
	watch := func(idle time.Duration) error {
		if idle >= parkAfter && !parked {
			if parked = a.park(); !parked {
				return errAllParked
			}
		}
		return a.checkFetch(ctx, idle)
	}
	err = a.runFetch(blocks.AsCopies(ctx), pin, ipfs.FetchOptions{Sharing: a.sharing(pin),
		Base: base, Linked: linked, OnMissing: func() { a.markIncomplete(a.cid) }, Watch: watch})
	if parked && a.lane == nil {
		<-a.parked
	}
	if err == nil {
		a.fetched, a.bases = pin, append(linked.Found(), base)
	}
	return err
}

// beginDownload takes a slot for a fetch from outside nodes. While other pins wait, it first
// searches for one missing block, so that content that is gone occupies no slot.
func (a *attempt) beginDownload(ctx context.Context, pin clusterapi.Pin) error {
	if op, _ := a.operation(a.cid); op.absence != nil && a.lane.len() > 0 {
		if err := a.fetchBlock(a.pins.Below(ctx, a.cid), pin, op.absence.block); err != nil {
			return err
		}
	}
	return a.takeSlot(ctx, a.downloads)
}

// park gives up the slot of a fetch without progress. It fails if too many attempts are parked.
// Searches do not count, because their lanes bound them.
func (a *attempt) park() bool {
	if a.lane == nil {
		select {
		case a.parked <- struct{}{}:
		default:
			return false
		}
	}
	a.check.attempted(a.cid)
	a.release()
	return true
}

// runFetch runs one fetch, and shows its progress in the pin's status.
func (a *attempt) runFetch(ctx context.Context, pin clusterapi.Pin, o ipfs.FetchOptions) error {
	o.Progress = a.setStatus(a.cid, clusterapi.TrackerStatusPinning)
	o.MembersOnly = a.lane == nil
	began := time.Now()
	err := a.pins.FetchOnto(ctx, pin, o)
	a.checkOnNoMember(ctx, a.cid)
	if _, postponed := errors.AsType[*ipfs.MissingError](err); !postponed {
		a.traceFetch(a.cid, began, err)
	}
	return err
}

// checkFetch returns an error if a running fetch should end.
func (a *attempt) checkFetch(ctx context.Context, idle time.Duration) error {
	if err := a.stillWanted(ctx); err != nil {
		return err
	}
	if a.lane != nil && idle >= parkAfter && a.queue.shouldRestart(a.cid) {
		return errRestart
	}
	return ipfs.GiveUpWhenStalled(idle)
}

// sharing returns nil unless the attempt divides its downloads with the other holders.
func (a *attempt) sharing(pin clusterapi.Pin) ipfs.Sharing {
	if a.share == nil || a.lane == nil {
		return nil
	}
	return a.share(pin)
}
