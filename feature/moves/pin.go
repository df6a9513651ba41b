package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

const (
	// batchPins and batchBytes bound one commit, and pinBytes one pin.
	batchPins  = 512
	batchBytes = 1 << 20
	pinBytes   = 70 << 10
	// askPins is the number of pins in one status request to the holders.
	askPins    = 4096
	askWorkers = 2 // concurrent requests
)

// pinLocal pins content whose blocks are on this peer, and makes this peer a holder.
func (r *run) pinLocal(ctx context.Context, pin api.Pin) error {
	pin.Allocations = []peer.ID{r.o.ID}
	added, err := r.pin(ctx, pin)
	if err != nil || !added || !r.dry {
		return err
	}
	return r.report(ctx, pin.Cid.String(), pin.Name, r.checkComplete(ctx, pin))
}

// pinRemote is fetchAndPin, in the background if it may take long.
func (r *run) pinRemote(ctx context.Context, pin api.Pin) error {
	if len(r.request.Gateways) == 0 {
		return r.fetchAndPin(ctx, pin)
	}
	r.work.Go(func() error { return r.fetchAndPin(ctx, pin) })
	return ctx.Err()
}

// fetchAndPin pins content that a gateway sends, or that the holders fetch from other nodes.
func (r *run) fetchAndPin(ctx context.Context, pin api.Pin) error {
	if !r.dry && len(r.request.Gateways) > 0 {
		here, err := r.download(ctx, pin)
		if err != nil {
			return err
		}
		if here {
			return r.pinLocal(ctx, pin)
		}
	}
	added, err := r.pin(ctx, pin)
	if added && r.dry && r.checkComplete(ctx, pin) != nil {
		r.count(&r.now.Pending, false)
	}
	return err
}

// pin adds a pin to the next batch, unless it is a duplicate or has expired.
func (r *run) pin(ctx context.Context, pin api.Pin) (added bool, err error) {
	raw, err := pin.ProtoMarshal()
	if len(raw) > pinBytes {
		err = errors.New("its name and metadata are too large")
	}
	if err != nil {
		return false, r.report(ctx, pin.Cid.String(), cut(pin.Name, textBytes), err)
	}
	r.pinning.Lock()
	defer r.pinning.Unlock()
	if !pin.ExpireAt.IsZero() && pin.ExpireAt.Before(r.o.Now()) {
		r.expired++
		return false, ctx.Err()
	}
	recursive, again := r.seen[pin.Cid]
	if again && (recursive || pin.MaxDepth == 0) {
		return false, ctx.Err()
	}
	if again || len(r.batch) == batchPins || r.weight > batchBytes ||
		time.Since(r.flushed) > saveEvery {
		if err := r.flush(ctx); err != nil {
			return false, err
		}
	}
	r.seen[pin.Cid] = pin.MaxDepth != 0
	r.batch, r.weight = append(r.batch, pin), r.weight+len(raw)
	return true, ctx.Err()
}

// flush commits the batch. The caller holds r.pinning, or all work has ended.
func (r *run) flush(ctx context.Context) error {
	if len(r.batch) == 0 {
		return nil
	}
	var refused []error
	if err := r.retry(ctx, func() (err error) {
		refused, err = r.o.Pinset.Adopt(ctx, r.batch, r.dry)
		return err
	}); err != nil {
		return fatal{fmt.Errorf("commit %d pins: %w", len(r.batch), err)}
	}
	for i, pin := range r.batch {
		if known := errors.Is(refused[i], pins.ErrPinned); known || refused[i] == nil {
			r.count(&r.now.Pins, known)
			r.pending = append(r.pending, pin.Cid)
		} else if err := r.report(ctx, pin.Cid.String(), pin.Name, refused[i]); err != nil {
			return err
		}
	}
	r.batch, r.weight, r.flushed = r.batch[:0], 0, time.Now()
	return nil
}

// awaitHolders waits until the holders have all pins. After r.patience without progress, it reports
// the rest as incomplete. They stay pinned, so the holders keep trying.
func (r *run) awaitHolders(ctx context.Context) error {
	best := make(map[api.Cid]uint64) // a new attempt counts from zero, which is no progress
	retried := make(map[api.Cid]bool)
	for advanced := time.Now(); !r.dry && len(r.pending) > 0; {
		r.update(func(m *move) { m.State, m.Pending = wire.MoveSecuring, len(r.pending) })
		began, before := time.Now(), len(r.pending)
		if err := r.eachUnsafe(ctx, func(c api.Cid, s pinstatus.Summary) error {
			if s.Any(api.TrackerStatusPinError) && !retried[c] { // its backoff may be long
				retried[c] = true
				_, _ = r.o.Recover(ctx, c) // the next round shows the result
			}
			reached := uint64(s.Held()) << 48
			for _, h := range s.Holders {
				reached += uint64(h.Nodes)
			}
			if reached > best[c] {
				best[c], advanced = reached, time.Now()
			}
			return nil
		}); err != nil {
			return err
		}
		if len(r.pending) < before {
			advanced = time.Now()
		}
		if len(r.pending) == 0 || time.Since(advanced) > r.patience {
			r.update(func(m *move) { m.Pending = 0 })
			return r.listUnsafe(ctx)
		}
		// Spend at most a quarter of the time polling. The next round polls only the remaining pins.
		next := time.Since(began) / time.Duration(before) * time.Duration(len(r.pending))
		if !syncs.Sleep(ctx, max(100*time.Millisecond, 3*next)) {
			break
		}
	}
	return ctx.Err()
}

// eachUnsafe removes the pins that have their holders from r.pending, and calls f for the others.
func (r *run) eachUnsafe(ctx context.Context, f func(api.Cid, pinstatus.Summary) error) error {
	var left []api.Cid
	var mu sync.Mutex
	var asking errgroup.Group
	asking.SetLimit(askWorkers)
	for some := range slices.Chunk(r.pending, askPins) {
		asking.Go(func() error {
			summaries, err := r.o.Pinset.Summaries(ctx, some)
			if err != nil { // the next round asks again
				summaries = slices.Repeat([]pinstatus.Summary{{Pinned: true, Need: 1, Away: 1}}, len(some))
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
	err := asking.Wait()
	r.pending = left
	return cmp.Or(err, ctx.Err())
}

func (r *run) listUnsafe(ctx context.Context) error {
	return r.eachUnsafe(ctx, func(c api.Cid, s pinstatus.Summary) error {
		pin, _ := r.o.State.Local().Get(ctx, c) // only for its name
		why := fmt.Sprintf("no block has arrived for %s", r.patience)
		for _, h := range s.Holders {
			why = cmp.Or(h.Error, why)
		}
		return r.report(ctx, c.String(), pin.Name,
			missing{fmt.Errorf("%s: %s", s, why)})
	})
}
