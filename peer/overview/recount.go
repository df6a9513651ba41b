package overview

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	// countPause is the minimum pause between two recounts.
	countPause = 2 * time.Second
	// pauseFactor lengthens the pause after a slow recount: the pause is at least pauseFactor times
	// the recount's duration. A recount of a large pinset can take minutes.
	pauseFactor = 20
	// countTimeout is how long an overview waits for the first recount after a peer has come or gone.
	countTimeout = 500 * time.Millisecond
	// scanRate is about the number of pins that a member's scan compares in a second. A recount first
	// waits as long as such a scan takes. The counts can usually be derived again by then, and a
	// recount would only have slowed the scan.
	scanRate = 25_000
)

// recounter reads the status of every pin on every member, on demand and with pauses. It is safe
// for concurrent use.
type recounter struct {
	pins   Pins
	logger *slog.Logger
	// requested signals to serve that an overview needs a recount.
	requested chan struct{}
	// changed signals that the members or their states have changed, which ends the pause between
	// recounts.
	changed chan struct{}
	// done wakes the waiting overviews when a recount has finished.
	done syncs.Broadcast

	mu sync.Mutex
	// states describes the members as of the latest request for a recount.
	states []memberState
	// counted describes the members as of the last finished recount.
	counted []memberState
	last    *count
	// expires is when the result of the last recount becomes too old to use.
	expires time.Time
	// cancel ends the running recount.
	cancel context.CancelFunc
}

func newRecounter(pins Pins, logger *slog.Logger) *recounter {
	return &recounter{pins: pins, logger: logger, requested: make(chan struct{}, 1),
		changed: make(chan struct{}, 1), cancel: func() {}}
}

// recent returns the result of a recent recount that was made with the given member states. It
// waits up to countTimeout for such a result, and returns nil if none arrives.
func (r *recounter) recent(ctx context.Context, states []memberState) *count {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	for {
		done := r.done.Next()
		if found := r.request(states); found != nil {
			return found
		}
		select {
		case <-done:
		case <-ctx.Done():
			return nil
		}
	}
}

// request schedules another recount without waiting for it. It returns the last result, or nil if
// that has expired or was counted with different member states.
func (r *recounter) request(states []memberState) *count {
	r.mu.Lock()
	defer r.mu.Unlock()
	syncs.Notify(r.requested)
	if !slices.Equal(r.states, states) {
		r.states = states
		syncs.Notify(r.changed)
	}
	if !slices.Equal(r.counted, states) || time.Now().After(r.expires) {
		return nil
	}
	return r.last
}

// abandon ends a running recount, because the counts can be derived again.
func (r *recounter) abandon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancel()
	drain(r.requested)
}

// drain removes a pending signal.
func drain(signal chan struct{}) {
	select {
	case <-signal:
	default:
	}
}

// serve runs a recount whenever one is requested, with a pause after each, until ctx is cancelled.
func (r *recounter) serve(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "recount the copies of all pins", loops.Long)
	defer loop.Stop()
	for loop.Await(ctx, nil, r.requested) {
		loop.Sleep(ctx, r.recount(ctx), r.changed)
		loop.Skip() // nothing happens until the next request
	}
}

// recount runs one recount, and returns the pause before the next.
func (r *recounter) recount(ctx context.Context) (pause time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	r.cancel = cancel
	r.mu.Unlock()
	if !r.awaitScans(ctx) {
		loops.Of(ctx).Skip()
		return 0
	}
	r.mu.Lock()
	states := r.states
	drain(r.changed) // an earlier change must not end the pause after this recount
	r.mu.Unlock()
	begin := time.Now()
	found, err := r.count(ctx)
	pause = max(countPause, pauseFactor*time.Since(begin))
	switch {
	case ctx.Err() != nil:
		loops.Of(ctx).Skip()
		return countPause
	case err != nil:
		loops.Of(ctx).Fail(err)
		r.logger.Debug("cannot count the copies of the pins", "error", err)
	default:
		r.save(states, found, 2*pause)
	}
	return pause
}

// awaitScans waits as long as the scan of a large pinset takes, and then for another request. It
// returns false if ctx ends first.
func (r *recounter) awaitScans(ctx context.Context) bool {
	pins := 0
	for _, group := range r.pins.Totals().Groups {
		pins += group.Pins
	}
	if pins < scanRate {
		return true
	}
	loop := loops.Of(ctx)
	loop.Suspend()
	defer loop.Resume()
	if !syncs.Sleep(ctx, time.Duration(pins/scanRate)*time.Second) {
		return false
	}
	drain(r.requested)
	select {
	case <-r.requested:
		return true
	case <-ctx.Done():
		return false
	}
}

// count reads the status of all pins from the members. A status does not say that a pin is on no
// member, so the result may be more careful than a count from the backlogs.
func (r *recounter) count(ctx context.Context) (*count, error) {
	found := newCount()
	found.Pins.AsOf = time.Now()
	loop := loops.Of(ctx)
	err := r.pins.StatusAll(consensus.WithStale(ctx), clusterapi.TrackerStatusUndefined,
		func(s pinstatus.Status) (err error) {
			var e pinset.Entry
			if isLacked(s.Summary()) {
				e, err = r.pins.AppliedEntry(ctx, s.Cid)
			}
			found.add(s, evidenceOf(e, false), 1)
			loop.Advance()
			return err
		})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// save stores the result of a recount. The result expires after lifetime: recounts run only on
// request, so it could otherwise become arbitrarily old.
func (r *recounter) save(states []memberState, found *count, lifetime time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = found
	r.counted = states
	r.expires = time.Now().Add(lifetime)
	r.done.Wake()
}
