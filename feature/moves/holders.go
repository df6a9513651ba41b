package moves

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	statusBatchSize = 4096 // pins in one status request to the holders
	statusWorkers   = 2    // the maximum number of concurrent status requests
	// retryQueuedAfter is the time without progress after which queued pins are retried.
	retryQueuedAfter = 2 * time.Second
)

// awaitHolders waits until the holders have all pending pins. After r.stallTimeout without
// progress, it reports the remaining pins as incomplete. They stay pinned, so the holders keep
// trying.
func (r *run) awaitHolders(ctx context.Context) (err error) {
	if r.dry || len(r.pending) == 0 {
		return ctx.Err()
	}
	watch := r.watchHolders()
	for {
		began, before := time.Now(), len(r.pending)
		r.update(func(m *move) {
			m.State = api.MoveSecuring
			m.Pending = before
		})
		if r.pending, err = watch.poll(ctx, r.pending); err != nil {
			return err
		}
		if len(r.pending) == 0 || watch.idle() > r.stallTimeout {
			r.update(func(m *move) { m.Pending = 0 })
			return r.reportUnderReplicated(ctx)
		}
		// Estimate the duration of the next poll from the number of remaining pins, and sleep three times
		// as long, so that polling takes at most about a quarter of the wait.
		next := time.Since(began) / time.Duration(before) * time.Duration(len(r.pending))
		if !syncs.Sleep(ctx, max(100*time.Millisecond, 3*next)) {
			return ctx.Err()
		}
	}
}

// holderWatch detects whether the holders of pins are still fetching blocks, or have stalled.
type holderWatch struct {
	r *run
	// maxProgress is the highest progress seen for each pin. The maximum is kept because a holder's
	// count of fetched blocks restarts when it retries.
	maxProgress  map[clusterapi.Cid]uint64
	retried      map[clusterapi.Cid]bool
	lastProgress time.Time
}

func (r *run) watchHolders() *holderWatch {
	return &holderWatch{r, make(map[clusterapi.Cid]uint64), make(map[clusterapi.Cid]bool), time.Now()}
}

// poll returns the pins that are still under-replicated.
func (w *holderWatch) poll(ctx context.Context, pins []clusterapi.Cid) ([]clusterapi.Cid, error) {
	left, err := w.r.underReplicated(ctx, pins, func(c clusterapi.Cid, s pinstatus.Summary) error {
		if !w.retried[c] && w.needsRetry(ctx, c, s) {
			w.retried[c] = true
			_, _ = w.r.o.Recover(ctx, c) // errors are ignored: the next poll shows the pin's status
		}
		if reached := fetchProgress(s); reached > w.maxProgress[c] {
			w.maxProgress[c] = reached
			w.lastProgress = time.Now()
		}
		return nil
	})
	if len(left) < len(pins) {
		w.lastProgress = time.Now()
	}
	return left, err
}

// needsRetry reports whether the holders of a pin would take long to try again by themselves. They
// have failed, or the pin waits for a search although the move has brought its content.
func (w *holderWatch) needsRetry(ctx context.Context, c clusterapi.Cid, s pinstatus.Summary) bool {
	if s.Any(clusterapi.TrackerStatusPinError) {
		return true
	}
	if !s.Any(clusterapi.TrackerStatusPinQueued) || w.idle() < retryQueuedAfter {
		return false
	}
	root := clusterapi.PinWithOpts(c, clusterapi.PinOptions{Mode: clusterapi.PinModeDirect})
	here, _ := w.r.o.Local.IsSingleStoredBlock(ctx, root) // the next poll asks again
	return here
}

// idle returns the time since the last progress.
func (w *holderWatch) idle() time.Duration { return time.Since(w.lastProgress) }

// fetchProgress returns a number that grows as a pin's holders fetch its blocks. One more complete
// copy raises it more than any number of blocks.
func fetchProgress(s pinstatus.Summary) uint64 {
	total := uint64(s.Held()) << 48
	for _, h := range s.Holders {
		total += uint64(h.Nodes)
	}
	return total
}

// eachUnderReplicated calls f for each pending pin that too few peers hold. It removes the other
// pins from r.pending.
func (r *run) eachUnderReplicated(ctx context.Context,
	f func(clusterapi.Cid, pinstatus.Summary) error) error {
	left, err := r.underReplicated(ctx, r.pending, f)
	r.pending = left
	return err
}

// underReplicated calls f for the pins that too few peers hold, and returns them.
func (r *run) underReplicated(ctx context.Context, pins []clusterapi.Cid,
	f func(clusterapi.Cid, pinstatus.Summary) error) ([]clusterapi.Cid, error) {
	var left []clusterapi.Cid
	var mu sync.Mutex
	var requests errgroup.Group
	requests.SetLimit(statusWorkers)
	for some := range slices.Chunk(pins, statusBatchSize) {
		requests.Go(func() error {
			summaries, err := r.summaries(ctx, some)
			// If the status request fails, its pins count as under-replicated until the next poll.
			if err != nil {
				summaries = slices.Repeat([]pinstatus.Summary{{Pinned: true, AckCopies: 1, Away: 1}},
					len(some))
			}
			mu.Lock()
			defer mu.Unlock()
			for i, s := range summaries {
				if s.Pinned && !s.Safe() {
					left = append(left, some[i])
					if err := f(some[i], s); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	err := requests.Wait()
	return left, cmp.Or(err, ctx.Err())
}

// summaries returns the status of pins. For a pin with several claims, the number of copies in the
// adopting account's claim counts as enough.
func (r *run) summaries(ctx context.Context, cids []clusterapi.Cid) ([]pinstatus.Summary, error) {
	found, err := r.o.Pinset.Summaries(ctx, cids)
	if err != nil {
		return nil, err
	}
	for i, c := range cids {
		entry, err := r.o.State.Local().Entry(ctx, c)
		if err != nil {
			return nil, err
		}
		if len(entry.Claims) > 1 {
			found[i].EnoughCopies = entry.PinOf(authz.OwnerOf(ctx).Name).ReplicationFactorMax
		}
	}
	return found, nil
}

// reportUnderReplicated reports the pins in r.pending that are still under-replicated.
func (r *run) reportUnderReplicated(ctx context.Context) error {
	return r.eachUnderReplicated(ctx, func(c clusterapi.Cid, s pinstatus.Summary) error {
		// The pin is read only for its name. After an error, the problem is reported without a name.
		pin, _ := r.o.State.Local().Get(ctx, c)
		why := fmt.Sprintf("no block has arrived for %s", r.stallTimeout)
		for _, h := range s.Holders {
			why = cmp.Or(h.Error, why)
		}
		return r.report(ctx, c.String(), pin.Name, missingError{fmt.Errorf("%s: %s", s, why)})
	})
}
