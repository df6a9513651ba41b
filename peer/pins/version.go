package pins

import (
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/spill"
)

// This file lets a write fetch only the blocks in which a pin differs from its earlier version.
// The field PinUpdate names that version.

// fetchVersion fetches the missing blocks of a pin. If only other members hold the earlier version,
// one of them fetches the blocks instead, and becomes the spill target. A pin with origins is
// always fetched here, because a spill target would not dial them.
func (ga *gatherer) fetchVersion(ctx context.Context, w Write, g *gatheredPin) error {
	base, err := ga.baseOf(ctx, g.pin)
	if err != nil {
		return err
	}
	payer := w.options.PayerFor(ctx)
	if !base.Defined() && w.spiller != nil && g.pin.PinUpdate.Defined() && len(g.pin.Origins) == 0 {
		if spilled, err := ga.spillToEarlierHolder(ctx, payer, w.spiller, g); spilled || err != nil {
			return err
		}
	}
	linked := &ipfs.LinkedBases{Accept: ga.state.Local().Has}
	err = ga.fetchMissing(ctx, payer, g.pin, ipfs.FetchOptions{Base: base, Linked: linked})
	g.bases = append(linked.Found(), base)
	return err
}

// spillToEarlierHolder makes a holder of the earlier version the spill target of a pin, unless this
// peer has either version. If that holder fails, spilled is false, and this peer can still fetch
// the content itself.
func (ga *gatherer) spillToEarlierHolder(ctx context.Context, payer authz.Owner,
	spiller *spill.Spiller, g *gatheredPin) (spilled bool, err error) {
	if here, err := ga.node.Has(ctx, g.pin); here || err != nil {
		return false, err
	}
	earlier, err := ga.state.Local().Entry(ctx, g.pin.PinUpdate)
	if err != nil || !earlier.Pin.Defined() || ga.reconciler.Wants(earlier.Pin) {
		return false, err
	}
	cluster, err := ga.cluster(ctx)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(cluster.Members, func(m placement.Member) bool {
		return !earlier.Pin.IsRemotePin(m.ID) && spill.CanBeTarget(m) && m.Stores()
	})
	if i < 0 {
		return false, nil
	}
	// Fetch the root block here first, so that only one member searches for unavailable content.
	root := g.pin
	root.MaxDepth = 0
	if err := ga.fetchMissing(ctx, payer, root, ipfs.FetchOptions{}); err != nil {
		return false, err
	}
	holder := cluster.Members[i].ID
	size, err := spiller.TryHold(ctx, payer, holder, g.pin)
	switch {
	case err == nil:
		g.spillTarget, g.size, g.spilledForBase = holder, size, true
		return true, nil
	case errors.Is(err, consensus.ErrOverBytes):
		return false, err
	case spill.IsFull(err):
		g.noteTrial(holder, err)
	}
	return false, ctx.Err()
}

// baseOf returns the base for the fetch of a pin, or the undefined CID. The base must stay in the
// pinset until the pin is committed, because `block rm` spares only the blocks of committed pins.
func (ga *gatherer) baseOf(ctx context.Context, pin clusterapi.Pin) (clusterapi.Cid, error) {
	switch err := ga.checkBasesInPinset(ctx, pin.PinUpdate); {
	case !pin.PinUpdate.Defined() || errors.Is(err, ipfs.ErrBaseGone):
		return clusterapi.CidUndef, nil
	case err != nil:
		return clusterapi.CidUndef, err
	}
	return ga.node.Base(ctx, pin, pin.PinUpdate)
}

// checkBasesInPinset returns ipfs.ErrBaseGone if a base is defined, but is not pinned.
func (ga *gatherer) checkBasesInPinset(ctx context.Context, bases ...clusterapi.Cid) error {
	for _, base := range bases {
		if !base.Defined() {
			continue
		}
		if listed, err := ga.state.Local().Has(ctx, base); err != nil {
			return err
		} else if !listed {
			return ipfs.ErrBaseGone
		}
	}
	return nil
}
