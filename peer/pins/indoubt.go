package pins

import (
	"context"
	"errors"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// inDoubtTimeout is how long an operation with an unknown outcome may still reach a leader. It
	// exceeds the time that peers spend trying to commit.
	inDoubtTimeout = time.Minute
	// resolveInterval is how often in-doubt pins are checked.
	resolveInterval = time.Second
)

// inDoubtPins are pins whose blocks may be only on this peer, and whose commit has an unknown
// outcome. The blocks stay until the outcome is known. Otherwise a collection could remove the last
// copy of a committed pin.
type inDoubtPins struct {
	state      *consensus.Consensus
	node       *ipfs.LocalPins
	reconciler *reconcile.Reconciler
	holdings   *holdings.Holdings

	mu   sync.Mutex
	open []inDoubtPin // the unresolved pins, oldest first
}

type inDoubtPin struct {
	pin     clusterapi.Pin
	since   time.Time
	release func()
}

// recheckLocalPin makes the reconciler compare a local pin with the pinset after a commit has
// returned err. If the commit's outcome is unknown, recheckLocalPin protects the blocks until it is
// known. The caller's own hold on the blocks must last until recheckLocalPin returns.
func (q *inDoubtPins) recheckLocalPin(pin clusterapi.Pin, err error) {
	if errors.Is(err, consensus.ErrUnknownOutcome) {
		q.add(inDoubtPin{pin, time.Now(), q.node.Hold(pin.Cid.Cid)})
	}
	q.reconciler.Hint(pin.Cid.Cid)
}

// serve resolves in-doubt pins until ctx ends. After inDoubtTimeout, the current pinset
// shows whether a pin was committed.
func (q *inDoubtPins) serve(ctx context.Context) error {
	for syncs.Tick(ctx, resolveInterval) {
		q.resolveOlder(ctx, time.Now().Add(-inDoubtTimeout))
	}
	return nil
}

// resolveOlder resolves the pins that have been in doubt since before the given time. A pin that
// cannot be resolved is queued again.
func (q *inDoubtPins) resolveOlder(ctx context.Context, before time.Time) {
	due := q.due(before)
	if len(due) == 0 {
		return
	}
	pins, err := q.state.Pins(ctx) // on an error, such as no leader, the pins stay in doubt
	for _, d := range due {
		if err != nil || !q.releaseIfResolved(ctx, pins, d) {
			d.since = time.Now() // the pin is checked again after another inDoubtTimeout
			q.add(d)
		}
	}
}

// releaseIfResolved releases the blocks of an in-doubt pin if the pin does not exist, or its
// holders have them. It reports whether it did.
func (q *inDoubtPins) releaseIfResolved(ctx context.Context, pins consensus.PinReader,
	d inDoubtPin) bool {
	found, err := pins.Get(ctx, d.pin.Cid)
	switch {
	case errors.Is(err, state.ErrNotFound):
	case err != nil:
		return false
	case !q.reconciler.Wants(found):
		if !q.holdings.Confirmed(ctx, found, q.state.Applied()) {
			return false
		}
	default:
		if held, err := q.node.Has(ctx, found); err != nil || !held {
			return false
		}
	}
	d.release()
	return true
}

// due removes and returns the pins that were in doubt before a time.
func (q *inDoubtPins) due(before time.Time) []inDoubtPin {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for n < len(q.open) && q.open[n].since.Before(before) {
		n++
	}
	due := q.open[:n:n]
	q.open = q.open[n:]
	return due
}

func (q *inDoubtPins) add(more inDoubtPin) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.open = append(q.open, more)
}
