package overview

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	// countPause is the minimum pause between two recounts.
	countPause = 2 * time.Second
	// countShare is the pause as a multiple of the last recount's duration, which can be minutes in
	// a large pinset.
	countShare = 20
	// countTimeout is how long an overview waits for the first recount after a peer has come or gone.
	countTimeout = 500 * time.Millisecond
)

// recounter reads the status of every pin on every member, on demand and with pauses. It is safe
// for concurrent use.
type recounter struct {
	pins    Pins
	logger  *slog.Logger
	wanted  chan struct{}   // signals that a count is wanted
	changed chan struct{}   // signals that a peer has come or gone
	done    syncs.Broadcast // signals a new count

	mu      sync.Mutex
	states  []memberState // the members at the latest request
	counted []memberState // the members during the last count
	last    *count
	expires time.Time // when last becomes invalid
}

func newRecounter(pins Pins, logger *slog.Logger) *recounter {
	return &recounter{pins: pins, logger: logger, wanted: make(chan struct{}, 1),
		changed: make(chan struct{}, 1)}
}

// recent returns a recent count for these members. If there is none, it waits briefly, and returns
// nil if counting takes longer.
func (c *recounter) recent(ctx context.Context, states []memberState) *count {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	for {
		done := c.done.Next()
		if found := c.request(states); found != nil {
			return found
		}
		select {
		case <-done:
		case <-ctx.Done():
			return nil
		}
	}
}

// request asks for another count, and returns the last one for these members, or nil.
func (c *recounter) request(states []memberState) *count {
	c.mu.Lock()
	defer c.mu.Unlock()
	syncs.Notify(c.wanted)
	if !slices.Equal(c.states, states) {
		c.states = states
		syncs.Notify(c.changed)
	}
	if !slices.Equal(c.counted, states) || time.Now().After(c.expires) {
		return nil
	}
	return c.last
}

// serve counts on request, with pauses, until ctx is cancelled.
func (c *recounter) serve(ctx context.Context) {
	for {
		select {
		case <-c.wanted:
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		states := c.states
		c.mu.Unlock()
		begin := time.Now()
		found, err := c.count(ctx)
		if ctx.Err() != nil {
			return
		}
		wait := max(countPause, countShare*time.Since(begin))
		if err != nil {
			c.logger.Debug("cannot count the copies of the pins", "error", err)
		} else {
			c.save(states, found, 2*wait)
		}
		select {
		case <-time.After(wait):
		case <-c.changed:
		case <-ctx.Done():
		}
	}
}

// count asks the members for the status of all pins.
func (c *recounter) count(ctx context.Context) (*count, error) {
	found := newCount()
	found.Pins.AsOf = time.Now()
	err := c.pins.StatusAll(consensus.WithStale(ctx), api.TrackerStatusUndefined,
		func(s pinstatus.Status) error {
			found.add(s, 1)
			return nil
		})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// save stores a count. The count expires, because recounts run only on request.
func (c *recounter) save(states []memberState, found *count, lifetime time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = found
	c.counted = states
	c.expires = time.Now().Add(lifetime)
	c.done.Wake()
}
