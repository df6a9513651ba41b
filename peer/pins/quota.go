package pins

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/pause"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/peer/reconcile"
)

const (
	// sizeRound is the minimum interval between two rounds that measure pins.
	sizeRound = time.Second
	// sizeShare is the pause after a round, as a multiple of its duration.
	sizeShare = 10
	// sizeBatch is the number of pins that are measured together.
	sizeBatch = 256
)

// checkQuota returns a QuotaError if bytes exceeds the whole quota of the owner of ctx.
func (p *Pinset) checkQuota(ctx context.Context, bytes uint64) error {
	if a := consensus.OwnerOf(ctx); a.MaxBytes > 0 && bytes > a.MaxBytes {
		return p.o.Consensus.OverBytes(a, bytes)
	}
	return nil
}

// settleSizes measures pins that count toward a quota but were committed with an unknown size,
// until ctx ends. The next round retries failed measurements.
func (p *Pinset) settleSizes(ctx context.Context) error {
	for {
		began := time.Now()
		if err := p.settleAll(ctx); err != nil && ctx.Err() == nil {
			p.o.Logger.Debug("could not measure some pins; retrying", "error", err)
		}
		if !pause.For(ctx, max(sizeRound, sizeShare*time.Since(began))) {
			return nil
		}
	}
}

func (p *Pinset) settleAll(ctx context.Context) error {
	for after := api.CidUndef; ; {
		cids, err := p.o.Consensus.Unsettled(ctx, after, sizeBatch)
		if err != nil || len(cids) == 0 {
			return err
		}
		after = cids[len(cids)-1]
		ops, err := p.sizeOps(ctx, cids)
		if err != nil {
			return err
		}
		done, err := p.o.Consensus.Commit(ctx, ops...)
		if err != nil {
			return err
		}
		for i, err := range done.Errs {
			if errors.Is(err, consensus.ErrOverBytes) {
				p.o.Logger.Info("removed a pin that exceeds its account's quota", "cid",
					ops[i].Pin.Cid, "bytes", ops[i].Bytes)
			}
		}
	}
}

// sizeOps returns the operations that set the sizes of pins. It measures the pins for which this
// peer is responsible. It also reports running fetches that are already too large.
func (p *Pinset) sizeOps(ctx context.Context, cids []api.Cid) (ops []pinset.Op, err error) {
	fetching := make(map[cid.Cid]uint64) // bytes so far, of pins that are not held yet
	err = p.o.Reconciler.Unsettled(ctx, reconcile.Survey{Cids: cids},
		func(pin api.PinInfo, fetched pinstatus.Progress) error {
			fetching[pin.Cid.Cid] = fetched.Bytes
			return nil
		}, func(api.Cid) error { return nil })
	if err != nil {
		return nil, err
	}
	for _, c := range cids {
		pin, err := p.o.Consensus.Local().Get(ctx, c)
		if errors.Is(err, state.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		most, err := p.allowance(ctx, c)
		if err != nil {
			return nil, err
		}
		bytes, unsettled := fetching[c.Cid]
		known := bytes > most
		if !unsettled && reconcile.IdleStatus(pin, p.o.ID) == api.TrackerStatusPinned && p.measures(pin) {
			bytes, known, err = p.o.Node.Size(ctx, pin, 0)
		}
		if known && err == nil {
			ops = append(ops, pinset.SettleOp(c, bytes))
		}
	}
	return ops, nil
}

// allowance returns the bytes that are left in the account of a pin without a size.
func (p *Pinset) allowance(ctx context.Context, c api.Cid) (uint64, error) {
	const all = ^uint64(0)
	counted, err := p.o.Consensus.Counted(c)
	open := slices.IndexFunc(counted, func(c pinset.Counted) bool { return !c.Settled })
	if err != nil || open < 0 {
		return all, err
	}
	usage, err := p.o.Consensus.Usage(consensus.WithStale(ctx), counted[open].Account)
	switch {
	case err != nil, usage.MaxBytes == 0:
		return all, err
	case usage.Bytes > usage.MaxBytes:
		return 0, nil
	default:
		return usage.MaxBytes - usage.Bytes, nil
	}
}

// measures reports whether this peer should measure a pin that it holds. That is the leader, or
// every holder if the leader is not a holder. Several measurements do no harm.
func (p *Pinset) measures(pin api.Pin) bool {
	leader := p.o.Consensus.Status().Leader
	return leader == p.o.ID || len(pin.Allocations) > 0 && !slices.Contains(pin.Allocations, leader)
}
