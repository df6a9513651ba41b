package reconcile

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// The pause before the next attempt at a failed pin. It doubles each time, within these bounds.
const (
	retryMin = time.Second
	retryMax = 5 * time.Minute
	// retryFull is retryMin for a pin that found no space. Its pause grows fourfold, because each
	// attempt may fill the disk again. RetryFull ends the pause.
	retryFull = 15 * time.Second
)

// Feed is the part of consensus that the reconciler follows.
type Feed interface {
	Ready(context.Context) <-chan struct{}
	Local() consensus.PinReader
	Next(context.Context) (pinset.Changes, error)
	UnhandledChanges() pinset.Changes
	WaitApplied(context.Context, uint64) error
}

// Options configure a reconciler.
type Options struct {
	ID   peer.ID // this peer's ID
	Name string  // this peer's name, for its status
	Edge bool    // this peer holds no pins, so all its copies are surplus
	Node Node
	Pins LocalPins // the local pins of Node
	Feed Feed
	// Workers is the number of concurrent fetches from members, and of those from outside nodes. It
	// excludes fetches that wait for a block.
	Workers int
	// Members, unless nil, lists the members that store pins.
	Members func(context.Context) ([]peer.ID, error)
	// Confirmed reports whether enough other holders have a pin, as of a log index.
	Confirmed func(ctx context.Context, pin clusterapi.Pin, index uint64) bool
	// Share, unless nil, lets one fetch of a pin share its downloads with the other holders.
	Share func(clusterapi.Pin) ipfs.Sharing
	// OnRelease, unless nil, is called with each complete surplus copy that this peer drops.
	OnRelease func(root cid.Cid, bytes uint64)
	// Checkpoint, unless nil, spares the comparison of all pins at the start.
	Checkpoint *Checkpoint
	Logger     *slog.Logger
}

// Reconciler makes the local pins follow the pinset. It is level-triggered: a hint only names a
// CID, and the reconciler decides from this peer's applied state. Lost, repeated and late hints are
// thus harmless.
type Reconciler struct {
	id     peer.ID
	name   string
	edge   bool
	node   Node
	pins   LocalPins
	feed   Feed
	queue  *queue
	slots  chan struct{} // one per running attempt with the members
	parked chan struct{} // one per such attempt that waits for blocks without progress
	// rootRequests has one element per such attempt that waits for its root.
	rootRequests chan struct{}

	lanes     [laneCount]*searchLane
	downloads chan struct{} // one per search that is receiving blocks
	prober    *prober
	members   func(context.Context) ([]peer.ID, error) // may be nil

	holds     sync.Map // by CID: ends the protection of the running attempt's blocks
	surplus   *surplus
	confirmed func(context.Context, clusterapi.Pin, uint64) bool
	onRelease func(cid.Cid, uint64)             // may be nil
	share     func(clusterapi.Pin) ipfs.Sharing // may be nil
	// dropMu is held from the decision to remove a copy until it is removed, so that lookUp does
	// not confirm that copy. An attempt needs no such lock, because its CID is busy.
	dropMu sync.RWMutex
	log    *slog.Logger

	rescan     chan struct{} // has a token when any pin may have changed
	scanning   atomic.Bool
	check      *startCheck
	checkpoint *Checkpoint // nil after the start
	changes    changes
	// scansRequested counts the requests for a scan after the first one. scansDone is greater once a
	// scan that began after all of them has ended.
	scansRequested, scansDone atomic.Uint64

	mu       sync.Mutex
	failures failureLog
	pending  operationSet
	watchers map[cid.Cid]map[chan struct{}]context.Context
}

// operation describes the work on a CID whose local pin differs from the pinset.
type operation struct {
	status   clusterapi.TrackerStatus // the current step
	since    time.Time                // when the shown status began
	attempts int
	failed   clusterapi.TrackerStatus // status of the latest attempt, if it failed
	err      error                    // error of the latest attempt
	next     time.Time                // time of the next attempt, after a failure
	progress *merkledag.ProgressTracker
	element  *list.Element // the operation's entry in operationSet.order

	incomplete bool     // the running attempt has missed a block
	postponed  bool     // the pin has entered a lane since its latest failure
	absence    *absence // nil unless the pin is unavailable
	// onNoMember, if defined, is a block that all members lacked when they were last asked together,
	// and that is still missing. It outlasts failures, changes, and attempts that miss a member.
	onNoMember cid.Cid
}

// shownStatus returns the status for users. After a failure it stays failed until an attempt
// succeeds, even during retries.
func (o operation) shownStatus() clusterapi.TrackerStatus {
	switch {
	case o.failed == clusterapi.TrackerStatusPinError &&
		(o.status == clusterapi.TrackerStatusPinQueued ||
			o.status == clusterapi.TrackerStatusPinning):
		return o.failed
	case o.failed == clusterapi.TrackerStatusUnpinError &&
		(o.status == clusterapi.TrackerStatusPinQueued ||
			o.status == clusterapi.TrackerStatusUnpinning):
		return o.failed
	}
	return o.status
}

// full reports whether the latest attempt has found no space.
func (o operation) full() bool { return errors.Is(o.err, syscall.ENOSPC) }

// unreadable reports whether the latest attempt has needed a cold place that fails.
func (o operation) unreadable() bool { return errors.Is(o.err, packs.ErrCannotRead) }

// begin returns the operation with a new current step.
func (o operation) begin(status clusterapi.TrackerStatus,
	progress *merkledag.ProgressTracker) operation {
	before := o.shownStatus()
	o.status = status
	o.progress = progress
	if o.shownStatus() != before {
		o.since = time.Now()
	}
	return o
}

// New returns a reconciler. Serve runs it.
func New(o Options) *Reconciler {
	return &Reconciler{
		id: o.ID, name: o.Name, edge: o.Edge, node: o.Node, pins: o.Pins, feed: o.Feed,
		surplus: newSurplus(), confirmed: o.Confirmed, onRelease: o.OnRelease, log: o.Logger,
		failures: failureLog{log: o.Logger}, check: newStartCheck(), share: o.Share,
		queue:  newQueue(),
		slots:  make(chan struct{}, o.Workers),
		parked: make(chan struct{}, maxParked), rootRequests: make(chan struct{}, maxRootRequests),
		lanes: newSearchLanes(), downloads: make(chan struct{}, o.Workers),
		prober: newProber(), members: o.Members, checkpoint: o.Checkpoint,
		rescan:   make(chan struct{}, 1),
		pending:  newOperationSet(),
		watchers: make(map[cid.Cid]map[chan struct{}]context.Context),
	}
}

// Serve follows the pinset until ctx ends. It starts when this peer has caught up with its cluster.
// Otherwise it could drop pins that are newer than its state.
func (r *Reconciler) Serve(ctx context.Context) error {
	defer r.queue.close()
	defer r.surplus.queue.close()
	select {
	case <-ctx.Done():
		return nil
	case <-r.feed.Ready(ctx):
	}
	firstScan := r.firstScan(ctx)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { r.dispatch(ctx, g); return nil })
	for _, lane := range r.lanes {
		g.Go(func() error { r.dispatchSearches(ctx, g, lane); return nil })
	}
	g.Go(func() error { r.serveProbes(ctx); return nil })
	g.Go(func() error { return r.follow(ctx) })
	g.Go(func() error { return r.scanOnRequest(ctx, firstScan) })
	g.Go(func() error { return r.serveSurplus(ctx) })
	err := g.Wait()
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (r *Reconciler) follow(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "follow the pinset", loops.Quick)
	defer loop.Stop()
	for ; ; loop.End() {
		if err := r.queue.awaitCapacity(ctx, changed, maxFresh); err != nil {
			return err
		}
		changes, err := r.feed.Next(ctx)
		if err != nil {
			return fmt.Errorf("follow the pinset: %w", err)
		}
		loop.Begin()
		if changes.All {
			r.Rescan()
		}
		for _, c := range changes.CIDs { // first, so that a removed version finds its successor
			r.markQueued(c.Cid)
		}
		for _, c := range changes.CIDs {
			r.queue.add(c.Cid, changed)
		}
	}
}

// Wants reports whether the pin belongs on this peer's node. Meta pins only describe other pins.
func (r *Reconciler) Wants(pin clusterapi.Pin) bool {
	return pin.Type != clusterapi.MetaType && !r.edge && !pin.IsRemotePin(r.id)
}

// wanted reads the pin of c from the applied state. The pin is undefined if there is none.
func (r *Reconciler) wanted(ctx context.Context,
	c cid.Cid) (pin clusterapi.Pin, wanted bool, err error) {
	pin, err = r.feed.Local().Get(ctx, clusterapi.NewCid(c))
	if errors.Is(err, state.ErrNotFound) {
		return clusterapi.Pin{}, false, nil
	}
	if err != nil {
		return pin, false, fmt.Errorf("read pin %s: %w", c, err)
	}
	return pin, r.Wants(pin), nil
}

// Rescan queues a comparison of all local pins with the pinset. It never blocks.
func (r *Reconciler) Rescan() {
	r.scansRequested.Add(1)
	syncs.Notify(r.rescan)
}

// Hint queues a check of c. It never blocks.
func (r *Reconciler) Hint(c cid.Cid) { r.enqueue(c, changed) }

func (r *Reconciler) enqueue(c cid.Cid, why trigger) {
	r.markQueued(c)
	r.queue.add(c, why)
}

// markQueued marks c as queued. The status and progress of a running attempt stay visible.
func (r *Reconciler) markQueued(c cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := r.pending.at(c)
	op.absence = nil // it describes an earlier revision
	if op.status != clusterapi.TrackerStatusPinning && op.status != clusterapi.TrackerStatusUnpinning {
		op = op.begin(clusterapi.TrackerStatusPinQueued, nil)
	}
	r.pending.set(c, op)
}

// setStatus sets the current step of c, and returns the counter for its blocks.
func (r *Reconciler) setStatus(c cid.Cid,
	status clusterapi.TrackerStatus) *merkledag.ProgressTracker {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := r.pending.at(c).begin(status, new(merkledag.ProgressTracker))
	r.pending.set(c, op)
	return op.progress
}

// markIncomplete notes that the running attempt at c has missed a block.
func (r *Reconciler) markIncomplete(c cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := r.pending.at(c)
	op.incomplete = true
	r.pending.set(c, op)
}

// finishAttempt records the result of an attempt and wakes its waiters. After a failure it
// schedules the next attempt.
func (r *Reconciler) finishAttempt(c cid.Cid, err error) {
	r.check.ended(c)
	for _, lane := range r.lanes {
		lane.remove(c)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for watcher := range r.watchers[c] {
		syncs.Notify(watcher)
	}
	op := r.pending.at(c)
	ended := clusterapi.TrackerStatusPinned
	failed := clusterapi.TrackerStatusPinError
	if op.status == clusterapi.TrackerStatusUnpinning {
		ended = clusterapi.TrackerStatusUnpinned
		failed = clusterapi.TrackerStatusUnpinError
	}
	now := time.Now()
	if err == nil {
		r.pending.remove(c)
		r.changes.add(Change{Cid: clusterapi.NewCid(c), Status: ended, At: now})
		return
	}
	wait := syncs.Backoff(retryMin, retryMax, op.attempts)
	if errors.Is(err, syscall.ENOSPC) {
		wait = syncs.Backoff(retryFull, retryMax, 2*op.attempts)
	}
	if errors.Is(err, ipfs.ErrCopyInDoubt) { // like the other unchecked copies, it has not failed
		r.pending.set(c, operation{status: clusterapi.TrackerStatusPinQueued, since: op.since,
			attempts: op.attempts + 1, err: err})
		r.queue.addAfter(c, wait)
		return
	}
	if op.failed != failed {
		op.since = now
	}
	if !errors.Is(err, ipfs.ErrNoProgress) {
		op.absence = nil
	}
	r.pending.set(c, operation{status: failed, since: op.since, attempts: op.attempts + 1,
		failed: failed, err: err, next: now.Add(wait), absence: op.absence, onNoMember: op.onNoMember})
	r.changes.add(Change{clusterapi.NewCid(c), failed, err.Error(), now})
	r.failures.add(now, c, op.attempts+1, wait, err)
	r.queue.addAfter(c, wait)
}

func (r *Reconciler) operation(c cid.Cid) (operation, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op, ok := r.pending.operations[c]
	return op, ok
}
