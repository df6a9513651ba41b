package pins

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// minSizePause is the minimum interval between two passes over the unmeasured pins.
	minSizePause = time.Second
	// sizePauseFactor is the pause after a pass over the unmeasured pins, as a multiple of the
	// duration of that pass.
	sizePauseFactor = 10
	// sizeBatch is the number of pins that are measured together.
	sizeBatch = 256
)

// sizeMeter replaces unsettled and provisional charges with the sizes of their pins. It commits
// only the size of a complete pin, or a lower bound that already exceeds the quota.
type sizeMeter struct {
	self       peer.ID
	state      *consensus.Consensus
	node       *ipfs.LocalPins
	reconciler *reconcile.Reconciler
	allocator  *Allocator
	resources  *Registry
	logger     *slog.Logger
}

// settleSizes measures pins that count toward a quota but were committed with an unknown size,
// until ctx ends. Failed measurements are retried after a pause.
func (m *sizeMeter) settleSizes(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "measure pins for quotas", loops.Long)
	defer loop.Stop()
	for loop.Begin(); ; {
		began := time.Now()
		err := m.settleAll(ctx)
		loop.Fail(err)
		err = errors.Join(err, m.correctCharges(ctx)) // these fail while a holder is away
		if err != nil && ctx.Err() == nil {
			m.logger.Debug("could not measure some pins; retrying", "error", err)
		}
		if !loop.Tick(ctx, max(minSizePause, sizePauseFactor*time.Since(began))) {
			return nil
		}
	}
}

// settleAll calls settleBatch for all pins with an unsettled charge.
func (m *sizeMeter) settleAll(ctx context.Context) error {
	for after := clusterapi.CidUndef; ; {
		cids, err := m.state.Unsettled(ctx, after, sizeBatch)
		if err != nil || len(cids) == 0 {
			return err
		}
		after = cids[len(cids)-1]
		loops.Of(ctx).Advance()
		if err := m.settleBatch(ctx, cids); err != nil {
			return err
		}
	}
}

// settleBatch commits the sizes of the pins that this peer should measure. For a pin that is still
// being fetched it commits the bytes so far, if they already exceed the quota.
func (m *sizeMeter) settleBatch(ctx context.Context, cids []clusterapi.Cid) error {
	fetching, err := m.runningFetches(ctx, cids)
	if err != nil {
		return err
	}
	var ops []pinset.Op
	var claims [][]pinset.Claim // claims[i] has the claims on the pin of ops[i]
	for _, c := range cids {
		entry, err := m.state.Local().Entry(ctx, c)
		if err != nil {
			return err
		}
		most, err := m.quotaLeftFor(ctx, c)
		if err != nil {
			return err
		}
		bytes, whole, err := m.measure(ctx, entry.Pin, fetching)
		// A pin whose measurement fails is skipped, and settleSizes retries it later.
		if err == nil && (whole || bytes > most) {
			ops, claims = append(ops, pinset.SettleOp(c, bytes)), append(claims, entry.Claims)
		}
	}
	done, err := m.state.Commit(ctx, consensus.CommitOptions{}, ops...)
	if err != nil {
		return err
	}
	var refused []pinset.Op
	for i, err := range done.Errs {
		if errors.Is(err, consensus.ErrOverBytes) {
			m.logger.Info("removed a pin that exceeds its account's quota", "cid",
				ops[i].Pin.Cid, "bytes", ops[i].Bytes)
			refused = append(refused, refusalOps(claims[i], func(pinset.Claim) bool { return true })...)
		}
	}
	_, err = m.state.Commit(ctx, consensus.CommitOptions{}, refused...)
	return err
}

// fetches has the bytes fetched so far, for pins that this peer does not hold yet.
type fetches map[cid.Cid]uint64

// runningFetches returns the progress of this peer's unfinished fetches of the given CIDs.
func (m *sizeMeter) runningFetches(ctx context.Context, cids []clusterapi.Cid) (fetches, error) {
	found := make(fetches)
	err := m.reconciler.EachPending(ctx, reconcile.StatusQuery{Cids: cids},
		func(pin clusterapi.PinInfo, fetched pinstatus.Progress) error {
			found[pin.Cid.Cid] = fetched.Bytes
			return nil
		}, func(clusterapi.Cid) error { return nil })
	return found, err
}

// measure returns the size of a pin if this peer is responsible for it and has all its blocks.
// Otherwise whole is false, and bytes is a lower bound.
func (m *sizeMeter) measure(ctx context.Context, pin clusterapi.Pin,
	fetching fetches) (bytes uint64, whole bool, err error) {
	if bytes, running := fetching[pin.Cid.Cid]; running || !pin.Defined() {
		return bytes, false, nil
	}
	if reconcile.IdleStatus(pin, m.self) != clusterapi.TrackerStatusPinned || !m.shouldMeasure(pin) {
		return 0, false, nil
	}
	return m.node.Size(ctx, pin, 0)
}

// quotaLeftFor returns the bytes left in the quota of the account that pays for an unmeasured pin.
func (m *sizeMeter) quotaLeftFor(ctx context.Context, c clusterapi.Cid) (uint64, error) {
	counted, err := m.state.Charges(ctx, c)
	open := slices.IndexFunc(counted, func(c pinset.StoredCharge) bool { return !c.Settled })
	if err != nil || open < 0 {
		return math.MaxUint64, err
	}
	usage, err := m.state.UsageWithInterim(consensus.WithStale(ctx), counted[open].Account)
	return bytesLeft(usage), err
}

// bytesLeft returns the bytes left in an account's quota.
func bytesLeft(usage pinset.Account) uint64 {
	if usage.MaxBytes == 0 {
		return math.MaxUint64
	}
	return usage.MaxBytes - min(usage.Bytes, usage.MaxBytes)
}

// shouldMeasure reports whether this peer should measure a pin that it holds. If the leader is a
// holder, only the leader measures the pin; otherwise every holder does. Repeated measurements do
// no harm.
func (m *sizeMeter) shouldMeasure(pin clusterapi.Pin) bool {
	leader := m.state.Status().Leader
	return leader == m.self || len(pin.Allocations) > 0 && !slices.Contains(pin.Allocations, leader)
}
