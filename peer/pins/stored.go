package pins

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
)

// MeasuredPin is a pin with the size of its blocks.
type MeasuredPin struct {
	clusterapi.Pin
	Bytes uint64
	// Holders have most of the blocks for another pin, and get this one if it is new. May be empty.
	Holders []peer.ID
	// Reduces lets a direct pin replace the owner's recursive claim.
	Reduces bool
	// Predecessors have the claims that the commit reduces or releases, and whose content this pin
	// takes over. They make it a successor.
	Predecessors []clusterapi.Cid
	// Unchanged marks a successor whose blocks all lie within its predecessors. It needs no trial as
	// long as it keeps their Holders.
	Unchanged bool
}

// op returns the operation that stores the pin's entry. The payer is charged the measured size,
// even if another account claims the whole DAG.
func (m MeasuredPin) op(payer authz.Owner, e pinset.Entry) pinset.Op {
	needsMore := slices.ContainsFunc(e.Claims, func(c pinset.Claim) bool {
		return m.MaxDepth == 0 && c.Pin.MaxDepth != 0 && authz.AccountOf(c) == payer.Name
	})
	if needsMore {
		return e.Op()
	}
	return e.Op().WithKnownSize(m.Bytes)
}

// ClaimStored commits a resource's uncounted claims on distinct CIDs, atomically after the
// operations that decide returns. The caller has fetched all their blocks onto this peer, and holds
// them. The owner of ctx pays. ClaimStored returns when enough holders have the content. Those of a
// successor fetch it before the commit; if too few can, nothing changes.
func (p *Pinset) ClaimStored(ctx context.Context, owner string, stored []MeasuredPin,
	decide func(context.Context) ([]pinset.Op, error)) error {
	pins := make([]clusterapi.Pin, len(stored))
	for i, s := range stored {
		pins[i] = s.Pin
	}
	var w Write
	if slices.ContainsFunc(stored, func(s MeasuredPin) bool { return len(s.Predecessors) > 0 }) {
		ctx, w = p.BeginWrite(ctx, WriteOptions{Spill: true, Owner: owner})
		defer w.End()
	}
	var done consensus.Commit
	covered := make(map[clusterapi.Cid]bool) // direct claims on recursive pins, see claimStored
	gathered, err := p.gatherer.commitContent(ctx, w, pins, allStored,
		func(ctx context.Context, w Write) (err error) {
			done, err = p.transactWithTrials(ctx, w, func(ctx context.Context) ([]pinset.Op, error) {
				ops, err := decide(ctx)
				if err != nil {
					return nil, err
				}
				entries, err := p.Allocator.claimAllStored(ctx, w, owner, stored)
				for i, entry := range entries {
					ops = append(ops, stored[i].op(authz.OwnerOf(ctx), entry))
					covered[entry.Cid] = entry.Pin.MaxDepth != stored[i].MaxDepth
				}
				return ops, err
			})
			if err != nil {
				return err
			}
			return p.awaitApplied(ctx, done.Index)
		})
	if err != nil {
		return err
	}
	maps.DeleteFunc(gathered, func(c clusterapi.Cid, _ *gatheredPin) bool { return covered[c] })
	return p.awaitAll(ctx, owner, gathered, done.Index)(ctx)
}

// claimAllStored returns the entry of each pin, or one *trialNeeded for as many pins as possible.
func (a *Allocator) claimAllStored(ctx context.Context, w Write, owner string,
	stored []MeasuredPin) (entries []pinset.Entry, _ error) {
	var first *trialNeeded
	for _, s := range stored {
		entry, err := a.claimStored(ctx, w, owner, s)
		switch trial, needed := errors.AsType[*trialNeeded](err); {
		case needed && first == nil:
			first = trial
		case needed:
			first.join(trial)
		case err != nil:
			return nil, err
		}
		entries = append(entries, entry)
	}
	if first != nil {
		return nil, first
	}
	return entries, nil
}

// claimStored returns the entry with a claim of ClaimStored. A direct claim on a recursive pin
// needs no working holders, because that pin may fit on no member.
func (a *Allocator) claimStored(ctx context.Context, w Write, owner string,
	s MeasuredPin) (pinset.Entry, error) {
	e, err := a.local.Entry(ctx, s.Cid)
	if err != nil {
		return e, err
	}
	if s.Reduces {
		e = e.Without(func(c pinset.Claim) bool { return c.Owner == owner })
	}
	if !e.Pin.Defined() {
		e.Bytes, e.Pin.Allocations = max(1, s.Bytes), s.Holders
	}
	s.Allocations = []peer.ID{a.self}
	placing := w
	placing.anyHolders = s.MaxDepth == 0 && e.Pin.Defined() && e.Pin.MaxDepth != 0
	placing.inheritsHolders = !e.Pin.Defined() && len(s.Holders) > 0
	e, err = a.Claim(ctx, placing, e, authz.OwnerOf(ctx).ClaimOf(owner), s.Pin)
	if err != nil || len(s.Predecessors) == 0 || placing.anyHolders ||
		s.Unchanged && s.keepsHolders(e) {
		return e, err
	}
	e, err = a.replicateSuccessor(ctx, w, e, owner)
	if err != nil || s.Unchanged {
		return e, err
	}
	return e, a.checkFurtherHolders(ctx, w.gathered[e.Cid], e, s)
}

// checkFurtherHolders refuses a successor if a holder of a predecessor has neither space for it nor
// a substitute, even if the acknowledgement does not need that holder. It would lose its copy of
// the unchanged content, which the caller can claim separately.
func (a *Allocator) checkFurtherHolders(ctx context.Context, g *gatheredPin, e pinset.Entry,
	s MeasuredPin) error {
	holders, err := a.holdings.Holders(ctx, e.Pin)
	if err != nil {
		return err
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return err
	}
	_, untried := g.sortHolders(holders, a.self)
	if err := g.checkNewHolders(cluster, untried, a.self, s.Bytes); err != nil {
		return err
	}
	full := slices.DeleteFunc(slices.Clone(g.full),
		func(id peer.ID) bool { return !slices.Contains(holders, id) })
	if !e.Pin.IsPinEverywhere() && len(holders)-len(full) >= len(s.Holders) {
		return nil
	}
	for _, id := range full {
		// Of many predecessors, a holder probably has some.
		if len(s.Predecessors) > 1 || !a.holdings.IsMissing(ctx, id, s.Predecessors[0]) {
			return httperr.With(http.StatusInsufficientStorage, fmt.Errorf(
				"the earlier version stays, because its holder %s has no room for %s", id, e.Cid))
		}
	}
	return nil
}

// keepsHolders reports whether an entry is known to list all holders of the pin's predecessors.
func (m MeasuredPin) keepsHolders(e pinset.Entry) bool {
	return e.Pin.IsPinEverywhere() || len(m.Holders) > 0 && containsAll(e.Pin.Allocations, m.Holders)
}
