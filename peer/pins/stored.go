package pins

import (
	"context"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// MeasuredPin is a pin with the size of its blocks.
type MeasuredPin struct {
	clusterapi.Pin
	Bytes uint64
	// Holders have most of the blocks for another pin, and get this one if it is new. May be empty.
	Holders []peer.ID
	// Reduces lets a direct pin replace the owner's recursive claim.
	Reduces bool
}

// op returns the operation that stores the pin's entry. The payer is charged the measured size,
// even if another account claims the whole DAG.
func (m MeasuredPin) op(payer consensus.Owner, e pinset.Entry) pinset.Op {
	needsMore := slices.ContainsFunc(e.Claims, func(c pinset.Claim) bool {
		return m.MaxDepth == 0 && c.Pin.MaxDepth != 0 && consensus.AccountOf(c) == payer.Name
	})
	if needsMore {
		return e.Op()
	}
	return e.Op().WithKnownSize(m.Bytes)
}

// ClaimStored commits a resource's uncounted claims on distinct CIDs, atomically after the
// operations that decide returns. The caller has fetched all their blocks onto this peer, and holds
// them. The owner of ctx pays. ClaimStored returns when enough holders have the content.
func (p *Pinset) ClaimStored(ctx context.Context, owner string, stored []MeasuredPin,
	decide func(context.Context) ([]pinset.Op, error)) error {
	pins := make([]clusterapi.Pin, len(stored))
	for i, s := range stored {
		pins[i] = s.Pin
	}
	var done consensus.Commit
	covered := make(map[clusterapi.Cid]bool) // direct claims on recursive pins, see claimStored
	gathered, err := p.gatherer.commitContent(ctx, Write{}, pins, allStored,
		func(ctx context.Context, w Write) (err error) {
			done, err = p.o.Consensus.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
				ops, err := decide(ctx)
				if err != nil {
					return nil, err
				}
				for _, s := range stored {
					entry, err := p.Allocator.claimStored(ctx, owner, s)
					if err != nil {
						return nil, err
					}
					ops = append(ops, s.op(consensus.OwnerOf(ctx), entry))
					covered[s.Cid] = entry.Pin.MaxDepth != s.MaxDepth
				}
				return ops, nil
			}, w.options)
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

// claimStored returns the entry with a claim of ClaimStored. A direct claim on a recursive pin
// needs no working holders, because that pin may fit on no member.
func (a *Allocator) claimStored(ctx context.Context, owner string,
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
	w := Write{anyHolders: s.MaxDepth == 0 && e.Pin.Defined() && e.Pin.MaxDepth != 0,
		inheritsHolders: !e.Pin.Defined() && len(s.Holders) > 0}
	return a.Claim(ctx, w, e, consensus.OwnerOf(ctx).ClaimOf(owner), s.Pin)
}
