package reconcile

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// An unavailable pin may wait hours for its search, and a member may get its blocks meanwhile. A
// probe asks the members for one missing block, and costs a small part of a search.

const (
	// probeBatch pins are probed in each probeInterval. A larger batch would delay requests on a peer
	// with little processor time. A round over all pins begins at most once in minProbeRound.
	probeBatch    = 5
	probeInterval = 200 * time.Millisecond
	minProbeRound = 30 * time.Second
	// maxAwaited bounds the probes that wait for their turn because of requests.
	maxAwaited = 1024
)

// prober has the inputs of Reconciler.serveProbes.
type prober struct {
	missed  chan struct{} // has a token after a pin has become unavailable
	awaited chan cid.Cid  // unavailable pins that requests wait for

	mu         sync.Mutex
	leastAsked int // the lowest absence.asked since the last call of takeIfMore that succeeded
}

func newProber() *prober {
	return &prober{missed: make(chan struct{}, 1), awaited: make(chan cid.Cid, maxAwaited),
		leastAsked: math.MaxInt}
}

// noteMiss notes that a number of members lacked a block.
func (p *prober) noteMiss(asked int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leastAsked = min(p.leastAsked, asked)
	syncs.Notify(p.missed)
}

// takeIfMore reports whether more members are reachable than some miss has asked. It reports each
// such miss once.
func (p *prober) takeIfMore(reachable int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if reachable <= p.leastAsked {
		return false
	}
	p.leastAsked = reachable
	return true
}

// probeSoon has c probed before the other pins, if it is unavailable. It never blocks.
func (r *Reconciler) probeSoon(c cid.Cid) {
	if op, _ := r.operation(c); op.absence != nil {
		select {
		case r.prober.awaited <- c:
		default: // the request is repeated
		}
	}
}

// serveProbes probes the unavailable pins in rounds until ctx ends. It sleeps while there are none.
func (r *Reconciler) serveProbes(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "probe unavailable pins", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ctx.Err() == nil; {
		r.mu.Lock()
		round := slices.Collect(r.pending.unavailable.cids)
		r.mu.Unlock()
		if len(round) > 0 {
			r.probeRound(ctx, round)
			loop.End()
			loop.Begin()
			continue
		}
		loop.Await(ctx, nil, r.prober.missed)
	}
}

func (r *Reconciler) probeRound(ctx context.Context, round []cid.Cid) {
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	for began := time.Now(); len(round) > 0 || time.Since(began) < minProbeRound; {
		var batch []cid.Cid
		select {
		case c := <-r.prober.awaited:
			batch = append(batch, c)
			for range len(r.prober.awaited) {
				batch = append(batch, <-r.prober.awaited)
			}
		case <-tick.C:
			r.retryWithMoreMembers()
			r.retryWithAllMembers(ctx)
			count := min(probeBatch, len(round))
			batch, round = round[:count], round[count:]
		case <-ctx.Done():
			return
		}
		r.probe(ctx, batch)
		loops.Of(ctx).Advance()
	}
}

// probe queues the pins whose missing block is here or on a member.
func (r *Reconciler) probe(ctx context.Context, pins []cid.Cid) {
	var waiting, missing []cid.Cid
	for _, c := range pins {
		if op, _ := r.operation(c); op.waitsForSearch() {
			waiting, missing = append(waiting, c), append(missing, op.absence.block)
		}
	}
	if len(waiting) == 0 {
		return
	}
	r.pins.FetchRoots(ctx, missing)
	for i, c := range waiting {
		if here, _ := r.node.HasBlock(ctx, missing[i]); here { // a later round asks again
			r.enqueue(c, retried)
		}
	}
}

// retryWithMoreMembers queues the unavailable pins whose attempts have not reached a member that is
// reachable now.
func (r *Reconciler) retryWithMoreMembers() {
	reachable := r.pins.ReachableMembers()
	if !r.prober.takeIfMore(reachable) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.pending.unavailable.cids {
		if op := r.pending.at(c); op.waitsForSearch() && op.absence.asked < reachable {
			r.queue.add(c, retried)
		}
	}
}

// retryWithAllMembers queues the first scan's pins whose attempts have missed a member, once all
// members are reachable. The missed one may have left instead, as after the replacement of a disk.
// An attempt records only the number of asked members, so all members are asked again.
func (r *Reconciler) retryWithAllMembers(ctx context.Context) {
	if r.check.hasUnconfirmed() && r.areAllMembers(ctx, r.pins.ReachableMembers()) {
		for c := range r.check.takeUnconfirmed() {
			r.queue.restart(c, retried)
		}
	}
}

// waitsForSearch reports whether a pin is unavailable, and has no running fetch. A fetch asks the
// members itself.
func (o operation) waitsForSearch() bool {
	return o.absence != nil && o.status != clusterapi.TrackerStatusPinning
}
