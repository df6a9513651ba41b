package packs

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// uploaders is the number of concurrent uploads. Each keeps a pack in memory.
const uploaders = 3

// ColdHooks connects the cold packs with their peer.
type ColdHooks struct {
	// MayUpload returns nil if the store may write to the place. It is asked in every round.
	MayUpload func(context.Context) error
	// Owner names the cluster and the peer, for whoever lists the place.
	Owner func(context.Context) (cluster, peer string)
	// VerifyEvery returns the period in which a directory is verified; 0 or nil: never.
	VerifyEvery func() time.Duration
}

// probeEvery is a minute, and retryEvery five seconds.
func (c *Tier) probeEvery() time.Duration { return max(c.opts.Round/60, 50*time.Millisecond) }
func (c *Tier) retryEvery() time.Duration { return max(c.opts.Round/720, 50*time.Millisecond) }

// pauseAfter returns the pause after some failures in a row, the last of which is err. A bucket may
// refuse writes for weeks, and bill each attempt, so that pause grows to five minutes.
func (c *Tier) pauseAfter(failures int, err error) time.Duration {
	longest := c.probeEvery()
	if !c.opts.Place.IsDirectory() && (errors.Is(err, folder.ErrFull) || folder.IsDenied(err)) {
		longest = max(longest, c.opts.Round/12)
	}
	return syncs.Backoff(c.retryEvery()/5, longest, failures-1)
}

// Serve uploads packs and looks after the place, until ctx ends. Without a place it returns at
// once.
func (c *Tier) Serve(ctx context.Context, hooks ColdHooks) {
	if c == nil {
		return
	}
	hasColdPacks := c.sum().cold > 0
	c.setHealth(func(h *placeHealth) { h.serving, h.proven = true, hasColdPacks })
	defer c.setHealth(func(h *placeHealth) { h.serving, h.renewed = false, false })
	var running sync.WaitGroup
	for range uploaders {
		running.Go(func() {
			ctx, loop := loops.Start(ctx, "upload packs", loops.Long)
			c.drain(ctx, loop, uploading, c.uploadNow, c.uploadNext)
		})
	}
	running.Go(func() {
		ctx, loop := loops.Start(ctx, "delete the files of uploaded packs", loops.Long)
		c.drain(ctx, loop, cooling, c.coolNow, c.coolNext)
	})
	running.Go(func() { c.serveProbes(ctx) })
	running.Go(func() { c.serveRechecks(ctx) })
	running.Go(func() { c.serveRounds(ctx, hooks) })
	running.Wait()
}

// drain calls next while it finds work. It rests while the place is in doubt or unchecked. A
// failure shows in ColdStatus, and not in the loop: a bucket that all peers share must not stall
// them.
func (c *Tier) drain(ctx context.Context, loop *loops.Loop, task coldTask, wake <-chan struct{},
	next func(context.Context) (bool, error)) {
	defer loop.Stop()
	var err error
	for failures, more := 0, false; ; {
		pause, events := c.probeEvery(), wake
		if failures > 0 {
			pause, events = c.pauseAfter(failures, err), c.recovered.Next()
		}
		if (!more || failures > 0) && !loop.Sleep(ctx, pause, events) || ctx.Err() != nil {
			return
		}
		loop.Advance()
		if !c.currentHealth().allows(task) {
			more, failures = false, 0
			continue
		}
		if more, err = next(ctx); err != nil {
			failures++
		} else {
			failures = 0
		}
		if more || err != nil || task != uploading || c.waitingBytes() == 0 {
			c.noteFailure(ctx, task, err)
		}
	}
}

func (c *Tier) serveProbes(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "probe the cold place", loops.Long)
	defer loop.Stop()
	for loop.Begin(); ; {
		if !c.isProbeNeeded() || c.probe(ctx) == nil { // ColdStatus has the failure
			c.store.WatchRules(ctx, c.opts.Round)
		}
		c.store.DropUnread()
		pause := c.probeEvery() - c.retryEvery()
		if h := c.currentHealth(); !h.trusted() && h.archived == 0 {
			pause = 0
		}
		if !loop.Sleep(ctx, c.retryEvery(), nil) || pause > 0 && !loop.Sleep(ctx, pause, c.probeNow) {
			return
		}
	}
}

// serveRounds renews the token at the start, and then in every round. The start is no round, or
// frequent restarts would hasten deletions.
func (c *Tier) serveRounds(ctx context.Context, hooks ColdHooks) {
	ctx, loop := loops.Start(ctx, "tend the cold place", loops.Long)
	defer loop.Stop()
	due, failures := time.Now().Add(c.opts.Round), 0
	for loop.Begin(); ; {
		counts := !time.Now().Before(due)
		if err := c.renew(ctx, hooks, counts); err != nil {
			if failures++; !loop.Sleep(ctx, c.pauseAfter(failures, err), c.recovered.Next()) {
				return
			}
			continue
		}
		if failures = 0; counts {
			due = time.Now().Add(c.opts.Round)
		}
		c.noteFailure(ctx, tending, c.tend(ctx, hooks, counts, due))
		if !loop.Sleep(ctx, time.Until(due), nil) {
			return
		}
	}
}

// renew replaces the store's token. Uploads need its success.
func (c *Tier) renew(ctx context.Context, hooks ColdHooks, counts bool) error {
	err := hooks.MayUpload(ctx)
	if err == nil {
		var owner cold.Owner
		owner.Cluster, owner.Peer = hooks.Owner(ctx)
		err = c.store.Renew(ctx, owner, counts)
	}
	c.setHealth(func(h *placeHealth) { h.noteRenewal(err) })
	c.noteFailure(ctx, renewing, err)
	c.wake()
	return err
}

// tend does the work of a round, after its token. At a start it only lists. It leaves long work to
// the next round when that is due.
func (c *Tier) tend(ctx context.Context, hooks ColdHooks, counts bool, next time.Time) error {
	if err := c.list(ctx); err != nil || !counts || !c.currentHealth().trusted() {
		return err
	}
	var period time.Duration
	if hooks.VerifyEvery != nil {
		period = hooks.VerifyEvery()
	}
	// No step needs an earlier one, so a failure holds up none.
	return cmp.Or(c.deleteRetired(ctx), c.sample(ctx), c.scrubDirectory(ctx, period),
		c.rewriteWasteful(ctx, next))
}
