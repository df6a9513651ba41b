package holdings

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// awaitRound is the time-out of one question to a holder. Then the holder reports its progress.
	awaitRound = 2 * time.Second
	// retryInterval is the least time between two questions, because a failure may come at once.
	retryInterval = 500 * time.Millisecond
)

// ErrTooFewHolders reports a pin that is committed, but that too few members hold yet.
var ErrTooFewHolders = httperr.With(http.StatusGatewayTimeout,
	errors.New("the pin is committed, but too few peers hold its blocks yet"))

// Receipt identifies a committed pin.
type Receipt struct {
	Pin   api.Pin
	Index uint64 // log index of the commit, or a later one
	Here  bool   // this peer is one of the holders and has the blocks
}

// WaitForCopies waits until need of the pin's holders have it, or all if there are fewer. If the
// pin gets other holders meanwhile, it waits for those. It also returns nil when the pin is
// removed. The error is ErrTooFewHolders when a required holder makes no progress for too long, or
// when ctx ends.
//
// The caller must not hold the node's pin lock. Otherwise the holders may deadlock: they may need
// their own pin locks, queued behind a collection that waits for this lock.
func (h *Holdings) WaitForCopies(ctx context.Context, r Receipt, need int) (err error) {
	ctx, span := request.Start(ctx, "wait for holders")
	defer func() { span.Done(err) }()
	for {
		err := h.waitForHolders(ctx, r, need)
		if !errors.Is(err, errChanged) {
			return err
		}
		next, readErr := h.currentReceipt(ctx, r)
		switch {
		case readErr != nil:
			return fmt.Errorf("%w: read the holders of %s: %w", ErrTooFewHolders, r.Pin.Cid, readErr)
		case !next.Pin.Defined():
			return nil // nobody needs the pin any more
		case next.Index == r.Index && slices.Equal(next.Pin.Allocations, r.Pin.Allocations):
			return err // the holder is wrong
		}
		r = next
	}
}

// errChanged reports a holder that has been taken off a pin.
var errChanged = errors.New("it is no longer a holder")

// currentReceipt returns the receipt for the latest revision of a pin. The pin is undefined if it
// was removed.
func (h *Holdings) currentReceipt(ctx context.Context, r Receipt) (Receipt, error) {
	pins, err := h.o.Pinset.Pins(ctx)
	if err != nil {
		return Receipt{}, err
	}
	entry, err := pins.Entry(ctx, r.Pin.Cid)
	if err != nil {
		return Receipt{}, err
	}
	here := r.Here && !entry.Pin.IsRemotePin(h.o.Host.ID())
	return Receipt{Pin: entry.Pin, Index: max(entry.Revision, r.Index), Here: here}, nil
}

// waitForHolders is WaitForCopies for the holders in the receipt. The error wraps errChanged if one
// of them is no longer a holder.
func (h *Holdings) waitForHolders(ctx context.Context, r Receipt, need int) error {
	holders, err := h.holders(ctx, r.Pin)
	if err != nil {
		return err
	}
	need = min(need, len(holders))
	held := 0
	if r.Here {
		held = 1
		holders = slices.DeleteFunc(slices.Clone(holders),
			func(id peer.ID) bool { return id == h.o.Host.ID() })
	}
	holds := func(ctx context.Context, id peer.ID) error {
		gone, err := h.Wait(ctx, id, r)
		if gone {
			return fmt.Errorf("peer %s: %w", id, errChanged)
		}
		return err
	}
	held, failure := countCopies(ctx, holders, held, need, holds)
	if held < need {
		return fmt.Errorf("%w: %d of %d for %s: %w", ErrTooFewHolders, held, need, r.Pin.Cid, failure)
	}
	return nil
}

// countCopies asks members concurrently until need have a pin, starting from held copies. holds
// returns nil if a member has it; errChanged ends the count. It returns the number of copies, and
// the last failure.
func countCopies(ctx context.Context, ids []peer.ID, held, need int,
	holds func(context.Context, peer.ID) error) (_ int, failure error) {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan error, len(ids))
	for _, id := range ids {
		waiting.Go(func() {
			outcomes <- request.Run(ctx, func() error { return holds(ctx, id) })
		})
	}
	for left := len(ids); left > 0 && held < need && !errors.Is(failure, errChanged); left-- {
		if err := <-outcomes; err != nil {
			failure = err
		} else {
			held++
		}
	}
	return held, failure
}

// holders returns the members that should hold a pin.
func (h *Holdings) holders(ctx context.Context, pin api.Pin) ([]peer.ID, error) {
	if !pin.IsPinEverywhere() && len(pin.Allocations) > 0 {
		return pin.Allocations, nil
	}
	return h.o.Pinset.Peers(ctx)
}

// Wait waits until one member holds the pin, as long as it makes progress. gone reports that the
// pinset no longer wants the pin there.
func (h *Holdings) Wait(ctx context.Context, id peer.ID, r Receipt) (gone bool, err error) {
	req := reconcile.AwaitRequest{Cid: r.Pin.Cid, Index: r.Index, Timeout: awaitRound}
	blocks := -1
	since := time.Now()
	var failure error
	for {
		asked := time.Now()
		reply, err := h.Await(ctx, id, req)
		switch {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case err != nil:
			failure = fmt.Errorf("peer %s: %w", id, err)
		case reply.Error != "": // first, because earlier releases set Gone after a failed read
			failure = fmt.Errorf("peer %s: %s", id, reply.Error)
		case reply.Held || reply.Gone:
			return reply.Gone, nil
		default:
			failure = fmt.Errorf("peer %s makes no progress after %d blocks", id, reply.Blocks)
		}
		if err == nil && reply.Blocks != blocks {
			blocks = reply.Blocks
			since = time.Now()
		}
		// A full holder gets one more round, because its error may be from an earlier attempt.
		if idle := time.Since(since); idle > h.o.Stalled() || reply.Full() && idle > awaitRound/2 {
			return false, failure
		}
		if !syncs.Sleep(ctx, retryInterval-time.Since(asked)) {
			return false, ctx.Err()
		}
	}
}
