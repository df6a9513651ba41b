package reconcile

import (
	"context"
	"errors"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/request"
)

// minPatientWait is the least timeout of a request that waits for a copy. Others only look for one.
const minPatientWait = time.Second

// AckWait is the timeout of a request that waits for a copy in order to acknowledge a write.
const AckWait = 2 * minPatientWait

// catchUpWait bounds the wait for a log entry on a peer that has not caught up since its start.
const catchUpWait = 100 * time.Millisecond

// AwaitRequest asks whether a peer holds a pin. The reply comes when it does, or after Timeout with
// its progress.
type AwaitRequest struct {
	Cid     clusterapi.Cid
	Index   uint64        // log index of the commit, or a later one
	Timeout time.Duration // bounds the wait for the reply
	Origin  string        // the request that waits, see [request.Pack]
}

// AwaitReply is the result of a wait. Unless Held, Gone or Error is set, the peer is fetching.
type AwaitReply struct {
	Held bool // the peer has the pin's blocks and pins them
	Gone bool // the pinset no longer wants the pin on the peer
	// Surplus reports that other members should hold the pin, but the peer still has a copy.
	Surplus bool
	// Unchecked reports that the peer may have all blocks, but cannot confirm that yet, as after a
	// crash. It also reports a copy that has lost blocks, whose remaining blocks may be nowhere else.
	Unchecked bool
	// Missing reports that the peer has applied the index, does not hold the pin yet, and is not
	// checking a copy of it.
	Missing bool
	Behind  bool   // the peer has not applied the index, so it may not know the pin
	Blocks  int    // blocks that the peer has fetched or checked so far
	Error   string // the error of the latest attempt
	Full    bool   // the latest attempt has run out of disk space
}

// Await waits until this node holds the pin, the pinset no longer wants it here, or the request
// times out. It first waits until the state has applied the request's index.
func (r *Reconciler) Await(ctx context.Context, req AwaitRequest) (AwaitReply, error) {
	c := req.Cid.Cid
	timed, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	if err := r.waitApplied(timed, req.Index); err != nil {
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			reply := r.progress(c)
			reply.Behind = true
			return reply, nil
		}
		return AwaitReply{}, err
	}
	attempted, stop := r.watch(ctx, c)
	defer stop()
	patient := req.Timeout >= minPatientWait
	if patient {
		r.probeSoon(c)
	}
	for {
		if !r.busy(c) { // otherwise the end of the attempt wakes this loop
			reply, err := r.lookUp(ctx, c)
			if reply.Held && req.Timeout == AckWait && !r.edge && r.pins.Distrust(c) {
				r.Hint(c)
			} else if err != nil || reply.Held || reply.Gone {
				return reply, err
			}
			r.hintUnqueued(ctx, c, patient)
		}
		r.queue.promote(c)
		select {
		case <-attempted:
		case <-timed.Done():
			if ctx.Err() != nil {
				return AwaitReply{}, ctx.Err()
			}
			return r.timeoutReply(ctx, c), nil
		}
	}
}

// waitApplied waits for a log entry, but only briefly while this peer is catching up.
func (r *Reconciler) waitApplied(ctx context.Context, index uint64) error {
	select {
	case <-r.feed.Ready(ctx):
	default:
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, catchUpWait)
		defer cancel()
	}
	return r.feed.WaitApplied(ctx, index)
}

// hintUnqueued queues c, so that a request need not wait for a scan, a full queue or the check of
// all pins. An impatient request queues only a local pin. A failed pin keeps its pause.
func (r *Reconciler) hintUnqueued(ctx context.Context, c cid.Cid, patient bool) {
	if _, known := r.operation(c); known || r.edge {
		return
	}
	behind := r.scanning.Load() || r.queue.count(changed) >= maxFresh
	if !behind && r.pins.AllChecked() {
		return
	}
	if pinned, _ := r.isPinned(ctx, c); pinned || behind && patient { // lookUp reports a failure
		r.Hint(c)
	}
}

// timeoutReply returns the progress on c, and whether this node is sure that it does not hold c. A
// busy CID may be held already.
func (r *Reconciler) timeoutReply(ctx context.Context, c cid.Cid) AwaitReply {
	reply := r.progress(c)
	now, err := r.lookUp(ctx, c)
	if now.Gone {
		return reply
	}
	reply.Surplus = now.Surplus
	reply.Unchecked = err != nil || now.Held || r.unchecked(ctx, c)
	reply.Missing = !reply.Unchecked
	return reply
}

// unchecked reports whether this node may have all blocks of a pin that it does not hold yet, or
// the remains of a whole copy. That includes blocks in a cold place that fails. An edge checks no
// copies.
func (r *Reconciler) unchecked(ctx context.Context, c cid.Cid) bool {
	if status, _ := r.pins.Status(ctx, c); status == clusterapi.IPFSPinStatusRecursive && !r.edge {
		return true
	}
	if op, _ := r.operation(c); r.edge || op.incomplete || op.err != nil && !op.unreadable() {
		return false
	}
	here, err := r.hasCopy(ctx, c)
	return here || err != nil
}

// lookUp reports whether the pinset wants c here, and whether this node holds it. It does not take
// the CID's lock, because a commit that holds it may be asking.
func (r *Reconciler) lookUp(ctx context.Context, c cid.Cid) (AwaitReply, error) {
	r.dropMu.RLock()
	defer r.dropMu.RUnlock()
	pin, wanted, err := r.wanted(ctx, c)
	if err != nil {
		return AwaitReply{}, err
	}
	if !wanted {
		return r.lookUpUnwanted(ctx, pin)
	}
	held, err := r.pins.Has(ctx, pin)
	if err != nil {
		return AwaitReply{}, err
	}
	return AwaitReply{Held: held}, nil
}

// lookUpUnwanted reports whether this peer keeps a copy of a pin that it need not hold.
//
// An edge never replies Gone about a pin that names it or every peer, because Gone says that the
// pin was removed or has moved. It reports a complete copy only while it is listed,
// so that the mover knows where the content is.
func (r *Reconciler) lookUpUnwanted(ctx context.Context, pin clusterapi.Pin) (AwaitReply, error) {
	if !r.heldElsewhere(pin) {
		return AwaitReply{Gone: true}, nil
	}
	here, err := r.hasCopy(ctx, pin.Cid.Cid)
	if err != nil {
		return AwaitReply{}, err
	}
	if pin.IsPinEverywhere() || pin.IsRemotePin(r.id) {
		return AwaitReply{Gone: !pin.IsPinEverywhere(), Surplus: here}, nil
	}
	held, err := r.pins.Has(ctx, pin)
	if err != nil {
		return AwaitReply{}, err
	}
	return AwaitReply{Held: held, Surplus: here}, nil
}

// busy reports whether c is queued or an attempt runs.
func (r *Reconciler) busy(c cid.Cid) bool {
	op, ok := r.operation(c)
	return ok && op.err == nil
}

// progress returns the progress of the work on c.
func (r *Reconciler) progress(c cid.Cid) AwaitReply {
	op, _ := r.operation(c)
	var reply AwaitReply
	if op.progress != nil {
		reply.Blocks = op.progress.Value()
	}
	if op.err != nil {
		reply.Error = op.err.Error()
		reply.Full = op.full()
	}
	return reply
}

// watch returns a channel that gets a token after each attempt at c.
func (r *Reconciler) watch(ctx context.Context, c cid.Cid) (_ <-chan struct{}, stop func()) {
	ch := make(chan struct{}, 1)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.watchers[c] == nil {
		r.watchers[c] = make(map[chan struct{}]context.Context)
	}
	r.watchers[c][ch] = ctx
	return ch, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.watchers[c], ch)
		if len(r.watchers[c]) == 0 {
			delete(r.watchers, c)
		}
	}
}

// traceFetch adds a finished fetch of c to the trace of one traced request that waits for it.
func (r *Reconciler) traceFetch(c cid.Cid, began time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ctx := range r.watchers[c] {
		if span, traced := request.StartAt(ctx, "fetch", began); traced {
			span.Done(err)
			return
		}
	}
}
