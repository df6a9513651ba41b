package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/borrow"
)

const (
	// batchPins and batchBytes bound one commit, and pinBytes one pin.
	batchPins  = 512
	batchBytes = 1 << 20
	pinBytes   = 70 << 10
)

// pinLocal pins content whose blocks are on this peer or its lender, and prefers that as a holder.
func (r *run) pinLocal(ctx context.Context, pin api.Pin) error {
	pin.Allocations = []peer.ID{cmp.Or(borrow.Of(ctx).Lender(), r.o.ID)}
	added, err := r.pin(ctx, pin)
	if err != nil || !added {
		return err
	}
	return r.foresee(ctx, pin)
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
			return r.report(ctx, pin.Cid.String(), pin.Name, err)
		}
		if here {
			return r.pinLocal(ctx, pin)
		}
	}
	added, err := r.pin(ctx, pin)
	if err != nil || !added || !r.dry {
		return err
	}
	err = r.checkComplete(ctx, pin)
	if errors.As(err, new(missing)) {
		r.count(&r.record.Pending, false)
		return nil
	}
	return r.report(ctx, pin.Cid.String(), pin.Name, err)
}

// pin adds a pin to the next batch, unless it is a duplicate or has expired.
func (r *run) pin(ctx context.Context, pin api.Pin) (added bool, err error) {
	raw, err := pin.ProtoMarshal()
	if err == nil && len(raw) > pinBytes {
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
	if again || len(r.batch) == batchPins || r.batchSize > batchBytes ||
		time.Since(r.flushed) > saveEvery {
		if err := r.flush(ctx); err != nil {
			return false, err
		}
	}
	r.seen[pin.Cid] = pin.MaxDepth != 0
	r.batch = append(r.batch, pin)
	r.batchSize += len(raw)
	return true, ctx.Err()
}

// addPending makes the move wait for the holders of a pin. The caller holds r.pinning, or all work
// has ended.
func (r *run) addPending(c api.Cid) {
	if !r.awaited[c] {
		r.awaited[c] = true
		r.pending = append(r.pending, c)
	}
}

// flush commits the batch. The caller holds r.pinning, or all work has ended.
func (r *run) flush(ctx context.Context) error {
	if len(r.batch) == 0 {
		return nil
	}
	var refused []error
	err := r.retry(ctx, func() (err error) {
		refused, err = r.o.Pinset.Adopt(ctx, r.batch, r.dry)
		return err
	})
	if err != nil {
		return fatal{fmt.Errorf("commit %d pins: %w", len(r.batch), err)}
	}
	for i, pin := range r.batch {
		known := errors.Is(refused[i], pins.ErrPinned)
		if known || refused[i] == nil {
			r.noteExisting(refused[i])
			r.count(&r.record.Pins, known)
			r.addPending(pin.Cid)
			continue
		}
		if err := r.report(ctx, pin.Cid.String(), pin.Name, refused[i]); err != nil {
			return err
		}
	}
	r.batch = r.batch[:0]
	r.batchSize = 0
	r.flushed = time.Now()
	return nil
}

// noteExisting says what an adoption has done to an existing pin.
func (r *run) noteExisting(result error) {
	switch {
	case errors.Is(result, pins.ErrCompleted):
		r.note("some existing pins get the name or options that they lack")
	case errors.Is(result, pins.ErrKeepsMore):
		r.note("some existing pins stay recursive or permanent, although they are direct or expire " +
			"at the source; to change that, unpin them and repeat the move")
	}
}
