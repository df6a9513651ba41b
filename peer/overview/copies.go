package overview

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	// countPause is the minimum pause between two counts.
	countPause = 2 * time.Second
	// countShare is the pause as a multiple of the last count's duration, which can be seconds in a
	// large pinset.
	countShare = 20
	// countTimeout is how long an overview waits for the first count after a peer has come or gone.
	countTimeout = 500 * time.Millisecond
	// watchInterval is the pause between the leader's counts for the metrics.
	watchInterval = 10 * time.Minute
)

// Statuses reads the states of all pins on all peers.
type Statuses interface {
	StatusAll(ctx context.Context, filter api.TrackerStatus, f func(pinstatus.Status) error) error
}

// Counter counts the copies of all pins, on demand and as a duty. It is safe for concurrent use.
type Counter struct {
	pins    Statuses
	logger  *slog.Logger
	wanted  chan struct{}   // signals a call of Copies
	changed chan struct{}   // signals that a peer has come or gone
	done    syncs.Broadcast // signals a new count

	belowMinimum atomic.Int64 // at the last count

	mu      sync.Mutex
	reach   string // the reachable peers
	counted string // the reachable peers during the last count
	last    *wire.Copies
	expires time.Time // of last
}

// NewCounter creates a counter. It counts while Serve runs.
func NewCounter(pins Statuses, logger *slog.Logger) *Counter {
	return &Counter{pins: pins, logger: logger, wanted: make(chan struct{}, 1),
		changed: make(chan struct{}, 1)}
}

// Copies returns a recent count taken while the peers in reach were reachable. If there is none, it
// waits briefly, and returns nil if counting takes longer.
func (c *Counter) Copies(ctx context.Context, reach string) *wire.Copies {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	for {
		done := c.done.Next()
		if found := c.request(reach); found != nil {
			return found
		}
		select {
		case <-done:
		case <-ctx.Done():
			return nil
		}
	}
}

// request asks for another count, and returns the last one for these peers, or nil.
func (c *Counter) request(reach string) *wire.Copies {
	c.mu.Lock()
	defer c.mu.Unlock()
	syncs.Notify(c.wanted)
	if c.reach != reach {
		c.reach = reach
		syncs.Notify(c.changed)
	}
	if c.counted != reach || time.Now().After(c.expires) {
		return nil
	}
	return c.last
}

// Serve counts on request, with pauses, until ctx is cancelled.
func (c *Counter) Serve(ctx context.Context) error {
	for {
		select {
		case <-c.wanted:
		case <-ctx.Done():
			return nil
		}
		c.mu.Lock()
		reach := c.reach
		c.mu.Unlock()
		begin := time.Now()
		found, err := c.count(ctx)
		if ctx.Err() != nil {
			return nil
		}
		wait := max(countPause, countShare*time.Since(begin))
		if err != nil {
			c.logger.Debug("cannot count the copies of the pins", "error", err)
		} else {
			c.save(reach, found, 2*wait)
		}
		select {
		case <-time.After(wait):
		case <-c.changed:
		case <-ctx.Done():
		}
	}
}

// count asks the members for the status of all pins.
func (c *Counter) count(ctx context.Context) (wire.Copies, error) {
	var found wire.Copies
	err := c.pins.StatusAll(consensus.WithStale(ctx), api.TrackerStatusUndefined,
		func(s pinstatus.Status) error {
			s.Summary().AddTo(&found)
			return nil
		})
	if err != nil {
		return wire.Copies{}, err
	}
	c.belowMinimum.Store(int64(found.BelowMinimum))
	return found, nil
}

// Counting returns the duty that keeps BelowMinimum current while nobody asks for an overview.
func (c *Counter) Counting() duty.Duty {
	return duty.Duty{Name: "count the copies of pins", First: time.Minute, Every: watchInterval,
		Do: func(ctx context.Context) (more bool, err error) {
			found, err := c.count(ctx)
			if found.BelowMinimum > 0 {
				c.logger.Warn("pins have fewer copies than their minimum; see underlay status", "pins",
					found.BelowMinimum)
			}
			return false, err
		}}
}

// BelowMinimum returns the number of pins with fewer copies than their minimum, at the last count.
func (c *Counter) BelowMinimum() int { return int(c.belowMinimum.Load()) }

// save stores a count. It expires, because counting stops without requests.
func (c *Counter) save(reach string, found wire.Copies, lifetime time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = &found
	c.counted = reach
	c.expires = time.Now().Add(lifetime)
	c.done.Wake()
}
