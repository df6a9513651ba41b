package pins

import (
	"context"
	"errors"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/loops"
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
func (p *inDoubtPins) recheckLocalPin(pin clusterapi.Pin, err error) {
	if errors.Is(err, consensus.ErrUnknownOutcome) {
		p.add(inDoubtPin{pin, time.Now(), p.node.Hold(pin.Cid.Cid)})
	}
	p.reconciler.Hint(pin.Cid.Cid)
}

// serve resolves in-doubt pins until ctx ends. After inDoubtTimeout, the current pinset
// shows whether a pin was committed.
func (p *inDoubtPins) serve(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "resolve pins in doubt", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, resolveInterval) {
		p.resolveOlder(ctx, time.Now().Add(-inDoubtTimeout))
	}
	return nil
}

// resolveOlder resolves the pins that have been in doubt since before the given time. A pin that
// cannot be resolved is queued again.
func (p *inDoubtPins) resolveOlder(ctx context.Context, before time.Time) {
	due := p.due(before)
	if len(due) == 0 {
		return
	}
	pins, err := p.state.Pins(ctx) // on an error, such as no leader, the pins stay in doubt
	loops.Of(ctx).Fail(err)
	for _, d := range due {
		if err != nil || !p.releaseIfResolved(ctx, pins, d) {
			d.since = time.Now() // the pin is checked again after another inDoubtTimeout
			p.add(d)
		}
	}
}

// releaseIfResolved releases the blocks of an in-doubt pin if the pin does not exist, or its
// holders have them. It reports whether it did.
func (p *inDoubtPins) releaseIfResolved(ctx context.Context, pins consensus.PinReader,
	d inDoubtPin) bool {
	found, err := pins.Get(ctx, d.pin.Cid)
	switch {
	case errors.Is(err, state.ErrNotFound):
	case err != nil:
		return false
	case !p.reconciler.Wants(found):
		if !p.holdings.Confirmed(ctx, found, p.state.Applied()) {
			return false
		}
	default:
		if held, err := p.node.Has(ctx, found); err != nil || !held {
			return false
		}
	}
	d.release()
	return true
}

// due removes and returns the pins that were in doubt before a time.
func (p *inDoubtPins) due(before time.Time) []inDoubtPin {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.open) && p.open[n].since.Before(before) {
		n++
	}
	due := p.open[:n:n]
	p.open = p.open[n:]
	return due
}

func (p *inDoubtPins) add(more inDoubtPin) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = append(p.open, more)
}
