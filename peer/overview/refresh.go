package overview

import (
	"context"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/leadertask"
)

const (
	// refreshInterval is how often the leader makes an overview on its own, to keep the metrics
	// current.
	refreshInterval = 15 * time.Second
	// warnInterval is the pause between two log lines about missing copies.
	warnInterval = 10 * time.Minute
)

// RefreshTask returns the leader task that keeps Latest current while nobody requests an overview.
func (c *Collector) RefreshTask() leadertask.Task {
	var nextWarning time.Time
	return leadertask.Task{Name: "count the copies of pins",
		First: refreshInterval, Every: refreshInterval,
		// Log no warning in the leader's first minute, because other peers may still be starting.
		Begin: func() { nextWarning = time.Now().Add(time.Minute) },
		Do: func(ctx context.Context) (more bool, err error) {
			o, err := c.Overview(ctx)
			if err != nil {
				return false, err
			}
			if o.Copies != nil && o.Copies.BelowMinimum > 0 && time.Now().After(nextWarning) {
				nextWarning = time.Now().Add(warnInterval)
				c.counter.logger.Warn("pins have fewer copies than their minimum; see underlay status",
					"pins", o.Copies.BelowMinimum)
			}
			return false, nil
		}}
}

// Latest returns the last overview that this peer has made, or the zero value if that is
// outdated. It never waits.
func (c *Collector) Latest() api.Overview {
	o := c.latest.Load()
	if o == nil || time.Since(o.At) > 4*refreshInterval {
		return api.Overview{}
	}
	return *o
}
