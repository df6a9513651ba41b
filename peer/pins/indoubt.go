package pins

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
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
	mu   sync.Mutex
	open []inDoubtPin // the unresolved pins, oldest first
}

type inDoubtPin struct {
	pin     api.Pin
	since   time.Time
	release func()
}

// recheckLocalPin makes the reconciler compare a local pin with the pinset after a commit has
// returned err. If the commit's outcome is unknown, recheckLocalPin protects the blocks until it is
// known. The caller's own hold on the blocks must last until recheckLocalPin returns.
func (p *Pinset) recheckLocalPin(pin api.Pin, err error) {
	if errors.Is(err, consensus.ErrUnknownOutcome) {
		p.inDoubt.add(inDoubtPin{pin, time.Now(), p.o.Node.Hold(pin.Cid.Cid)})
	}
	p.o.Reconciler.Hint(pin.Cid.Cid)
}

// resolveInDoubt resolves in-doubt pins until ctx ends. After inDoubtTimeout, the current pinset
// shows whether a pin was committed.
func (p *Pinset) resolveInDoubt(ctx context.Context) error {
	for syncs.Tick(ctx, resolveInterval) {
		p.resolveOlder(ctx, time.Now().Add(-inDoubtTimeout))
	}
	return nil
}

// resolveOlder resolves the pins that have been in doubt since before the given time. A pin that
// cannot be resolved is queued again.
func (p *Pinset) resolveOlder(ctx context.Context, before time.Time) {
	due := p.inDoubt.due(before)
	if len(due) == 0 {
		return
	}
	pins, err := p.o.Consensus.Pins(ctx) // on an error, such as no leader, the pins stay in doubt
	for _, d := range due {
		if err != nil || !p.releaseIfResolved(ctx, pins, d) {
			d.since = time.Now() // the pin is checked again after another inDoubtTimeout
			p.inDoubt.add(d)
		}
	}
}

// releaseIfResolved releases the blocks of an in-doubt pin if the pin does not exist, or its
// holders have them. It reports whether it did.
func (p *Pinset) releaseIfResolved(ctx context.Context, pins consensus.PinReader,
	d inDoubtPin) bool {
	found, err := pins.Get(ctx, d.pin.Cid)
	switch {
	case errors.Is(err, state.ErrNotFound):
	case err != nil:
		return false
	case !p.o.Reconciler.Wants(found):
		if !p.o.Holdings.Confirmed(ctx, found, p.o.Consensus.Applied()) {
			return false
		}
	default:
		if held, err := p.o.Node.Has(ctx, found); err != nil || !held {
			return false
		}
	}
	d.release()
	return true
}

// due removes and returns the pins that were in doubt before a time.
func (d *inDoubtPins) due(before time.Time) []inDoubtPin {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := 0
	for n < len(d.open) && d.open[n].since.Before(before) {
		n++
	}
	due := d.open[:n:n]
	d.open = d.open[n:]
	return due
}

func (d *inDoubtPins) add(more inDoubtPin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open = append(d.open, more)
}
