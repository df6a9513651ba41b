package packs

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

const (
	// uploaders is the number of concurrent uploads. Each keeps a pack in memory.
	uploaders = 3
	// rescuesPerRound bounds the requests for damaged blocks.
	rescuesPerRound = 256
)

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
func (c *coldPacks) probeEvery() time.Duration { return max(c.opts.Round/60, 50*time.Millisecond) }
func (c *coldPacks) retryEvery() time.Duration { return max(c.opts.Round/720, 50*time.Millisecond) }

// pauseAfter returns the pause after some failures in a row.
func (c *coldPacks) pauseAfter(failures int) time.Duration {
	return syncs.Backoff(c.retryEvery()/5, c.probeEvery(), failures-1)
}

// ServeCold uploads packs and looks after the place, until ctx ends. Without a place it returns at
// once.
func (s *Store) ServeCold(ctx context.Context, hooks ColdHooks) {
	c := s.cold
	if c == nil {
		return
	}
	c.setHealth(func(h *placeHealth) { h.serving, h.proven = true, c.totals.cold > 0 })
	defer c.setHealth(func(h *placeHealth) { h.serving, h.renewed = false, false })
	var running sync.WaitGroup
	for range uploaders {
		running.Go(func() {
			ctx, loop := loops.Start(ctx, "upload packs", loops.Long)
			s.drain(ctx, loop, uploading, c.uploadNow, s.uploadNext)
		})
	}
	running.Go(func() {
		ctx, loop := loops.Start(ctx, "delete the files of uploaded packs", loops.Long)
		s.drain(ctx, loop, cooling, c.coolNow, s.coolNext)
	})
	running.Go(func() { s.serveProbes(ctx) })
	running.Go(func() { s.serveRounds(ctx, hooks) })
	running.Wait()
}

// drain calls next while it finds work. It rests while the place is in doubt or unchecked. A
// failure shows in ColdStatus, and not in the loop: a bucket that all peers share must not stall
// them.
func (s *Store) drain(ctx context.Context, loop *loops.Loop, task coldTask, wake <-chan struct{},
	next func(context.Context) (bool, error)) {
	defer loop.Stop()
	c := s.cold
	for failures, more := 0, false; ; {
		pause, events := c.probeEvery(), wake
		if failures > 0 {
			pause, events = c.pauseAfter(failures), c.recovered.Next()
		}
		if (!more || failures > 0) && !loop.Sleep(ctx, pause, events) || ctx.Err() != nil {
			return
		}
		loop.Advance()
		if !c.currentHealth().allows(task) {
			more, failures = false, 0
			continue
		}
		var err error
		if more, err = next(ctx); err != nil {
			failures++
		} else {
			failures = 0
		}
		if more || err != nil || task != uploading || s.waitingBytes() == 0 {
			s.noteFailure(ctx, task, err)
		}
	}
}

func (s *Store) serveProbes(ctx context.Context) {
	c := s.cold
	ctx, loop := loops.Start(ctx, "probe the cold place", loops.Long)
	defer loop.Stop()
	for loop.Begin(); ; {
		_ = s.probe(ctx) // ColdStatus has the failure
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
func (s *Store) serveRounds(ctx context.Context, hooks ColdHooks) {
	c := s.cold
	ctx, loop := loops.Start(ctx, "tend the cold place", loops.Long)
	defer loop.Stop()
	due, failures := time.Now().Add(c.opts.Round), 0
	for loop.Begin(); ; {
		counts := !time.Now().Before(due)
		if err := s.renew(ctx, hooks, counts); err != nil {
			if failures++; !loop.Sleep(ctx, c.pauseAfter(failures), c.recovered.Next()) {
				return
			}
			continue
		}
		if failures = 0; counts {
			due = time.Now().Add(c.opts.Round)
		}
		s.noteFailure(ctx, tending, s.tend(ctx, hooks, counts, due))
		if !loop.Sleep(ctx, time.Until(due), nil) {
			return
		}
	}
}

// renew replaces the store's token. Uploads need its success.
func (s *Store) renew(ctx context.Context, hooks ColdHooks, counts bool) error {
	err := hooks.MayUpload(ctx)
	if err == nil {
		var owner cold.Owner
		owner.Cluster, owner.Peer = hooks.Owner(ctx)
		err = s.cold.store.Renew(ctx, owner, counts)
	}
	s.cold.setHealth(func(h *placeHealth) { h.noteRenewal(err) })
	s.noteFailure(ctx, renewing, err)
	s.cold.wake()
	return err
}

// tend does the work of a round, after its token. At a start it only lists. It leaves long work to
// the next round when that is due.
func (s *Store) tend(ctx context.Context, hooks ColdHooks, counts bool, next time.Time) error {
	if err := s.list(ctx); err != nil || !counts || !s.cold.currentHealth().trusted() {
		return err
	}
	var period time.Duration
	if hooks.VerifyEvery != nil {
		period = hooks.VerifyEvery()
	}
	// No step needs an earlier one, so a failure holds up none.
	return cmp.Or(s.deleteRetired(ctx), s.sample(ctx), s.rescueSome(ctx),
		s.scrubDirectory(ctx, period), s.rewriteWasteful(ctx, next))
}
