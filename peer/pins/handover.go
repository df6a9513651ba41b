package pins

import (
	"cmp"
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// AccountPins is the Resource for the claims that accounts own themselves, rather than through a
// bucket or another resource.
type AccountPins struct {
	state     *consensus.Consensus
	allocator *Allocator
}

// Kind implements Resource.
func (*AccountPins) Kind() Kind { return Kind{Name: "pins", Singular: "a pin"} }

// Needs implements Resource.
func (*AccountPins) Needs(context.Context, pinset.Claim) error { return nil }

// Roots implements Resource. The operator's claims have an empty owner, which would mean no claim
// in a Root, so they are listed with the owner authz.ByCluster.
func (a *AccountPins) Roots(ctx context.Context, f func(Root) error) error {
	return EachEntry(ctx, a.state, func(e pinset.Entry) error {
		for _, c := range e.Claims {
			if authz.IsResource(c.Owner) {
				continue
			}
			root := Root{Cid: e.Cid, Account: c.Owner, Owner: cmp.Or(c.Owner, authz.ByCluster),
				Name: c.Pin.Name}
			if err := f(root); err != nil {
				return err
			}
		}
		return nil
	})
}

// handOverPage is the maximum number of pins that a hand-over reads and changes per log entry.
const handOverPage = 64

// HandOver gives all claims of an account to another account, and returns the number of pins
// affected. The claims count toward the receiver's quota, even beyond its limit. The owner of ctx
// must have no quota.
func (a *AccountPins) HandOver(ctx context.Context, from string,
	to authz.Owner) (moved int, err error) {
	pins, err := a.state.Pins(ctx)
	if err != nil {
		return 0, err
	}
	err = consensus.EachPage(ctx, pins, handOverPage, consensus.AllPins,
		func(page []clusterapi.Pin) error {
			cids := make([]clusterapi.Cid, len(page))
			for i, pin := range page {
				cids[i] = pin.Cid
			}
			n, err := a.handOverSome(ctx, cids, from, to)
			moved += n
			return err
		})
	return moved, err
}

// HandOverClaims is HandOver for the claims of one resource, such as a bucket. roots lists the
// content of that resource, so no other pins are read.
func (a *AccountPins) HandOverClaims(ctx context.Context, owner string, to authz.Owner,
	roots func(context.Context, func(Root) error) error) error {
	// The result is unused: the call waits until this peer has applied all acknowledged claims.
	if _, err := a.state.Pins(ctx); err != nil {
		return err
	}
	var page []clusterapi.Cid
	flush := func() error {
		_, err := a.handOverSome(ctx, page, owner, to)
		page = page[:0]
		return err
	}
	err := roots(ctx, func(root Root) error {
		if !slices.Contains(page, root.Cid) {
			page = append(page, root.Cid)
		}
		if len(page) < handOverPage {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// handOverSome hands over the claims on distinct CIDs in one commit, and counts their pins.
func (a *AccountPins) handOverSome(ctx context.Context, cids []clusterapi.Cid, from string,
	to authz.Owner) (moved int, err error) {
	sizes, err := a.sizesToCharge(ctx, cids, from, to)
	if err != nil {
		return 0, err
	}
	_, err = a.state.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, _ error) {
		moved = 0
		for _, c := range cids {
			more, err := a.handOverOps(ctx, c, sizes[c], from, to)
			if err != nil {
				return nil, err
			}
			ops = append(ops, more...)
			moved += min(len(more), 1)
		}
		return ops, nil
	}, consensus.CommitOptions{})
	if err != nil {
		return 0, err
	}
	return moved, nil
}

// givenBy returns a filter for the claims of the giver, which is an account or a resource.
func givenBy(from string) func(pinset.Claim) bool {
	return func(c pinset.Claim) bool { return authz.AccountOf(c) == from || c.Owner == from }
}

// claimsOnlyRoot reports whether an account or a resource has claims on a pin, and all are direct.
func claimsOnlyRoot(e pinset.Entry, who string) bool {
	own := givenBy(who)
	return slices.ContainsFunc(e.Claims, own) && !slices.ContainsFunc(e.Claims,
		func(c pinset.Claim) bool { return own(c) && c.Pin.Mode != clusterapi.PinModeDirect })
}

// sizesToCharge returns the bytes to charge the receiver for each CID that the giver has a claim
// on. It measures pins that no quota has counted so far, or only provisionally.
func (a *AccountPins) sizesToCharge(ctx context.Context, cids []clusterapi.Cid, from string,
	to authz.Owner) (map[clusterapi.Cid]uint64, error) {
	sizes := make(map[clusterapi.Cid]uint64)
	if !to.Limited() {
		return sizes, nil
	}
	for _, c := range cids {
		entry, err := a.state.Local().Entry(ctx, c)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(entry.Claims, givenBy(from)) {
			continue
		}
		// The marks are read first, because a correction changes a charge and removes its mark.
		provisional, err := a.state.Quotas.HasProvisional(ctx, entry)
		if err != nil {
			return nil, err
		}
		charges, err := a.state.Charges(ctx, c)
		if err != nil {
			return nil, err
		}
		direct := claimsOnlyRoot(entry, from)
		for _, charge := range charges {
			if claimsOnlyRoot(entry, charge.Account) == direct {
				sizes[c] = max(sizes[c], charge.Bytes)
			}
		}
		if direct {
			entry.Pin.MaxDepth = 0
		}
		if (sizes[c] == 0 || provisional && !direct) && to.MaxBytes > 0 {
			sizes[c] = max(sizes[c], a.allocator.sizeOnAnyHolder(ctx, entry.Pin))
		}
	}
	return sizes, nil
}

// LocalSize returns the bytes of a pin, or 0 unless this peer has all its blocks.
func (p *Pinset) LocalSize(ctx context.Context, c clusterapi.Cid) (uint64, error) {
	entry, err := p.o.Consensus.Local().Entry(ctx, c)
	if err != nil || !entry.Pin.Defined() {
		return 0, err
	}
	bytes, _, err := p.o.Node.Size(ctx, entry.Pin, 0)
	return bytes, err
}

// handOverOps returns the operations that hand over the claims on a CID, or none. bytes is the
// size that the receiver is charged.
func (a *AccountPins) handOverOps(ctx context.Context, c clusterapi.Cid, bytes uint64, from string,
	to authz.Owner) ([]pinset.Op, error) {
	entry, err := a.state.Local().Entry(ctx, c)
	if err != nil {
		return nil, err
	}
	ofAccount := func(c pinset.Claim) bool { return authz.AccountOf(c) == from }
	given := givenBy(from)
	if !slices.ContainsFunc(entry.Claims, given) {
		return nil, nil
	}
	next := entry
	for _, old := range entry.Claims {
		if !given(old) {
			continue
		}
		claim := to.ClaimOf(old.Owner) // a resource's claim keeps its owner, and changes its account
		claim.Pin = old.Pin
		if old.Owner == from && ofAccount(old) {
			claim = to.ClaimOf(to.Name)
			claim.Pin = entry.PinOf(to.Name)
			claim.Copies = entry.ClaimOf(to.Name).Copies
			claim, err = a.allocator.mergedClaim(ctx, claim, old)
			if err != nil {
				return nil, err
			}
		}
		next = next.With(claim)
	}
	next = next.Without(ofAccount)
	if !to.Limited() {
		return next.OpsWithCharges(nil), nil
	}
	if bytes > 0 && claimsOnlyRoot(entry, to.Name) && !claimsOnlyRoot(next, to.Name) {
		drop, add := next.Op().RechargeOps(to.Name) // the receiver has paid for only one block
		charge := pinset.Charge{Account: to.Name, Bytes: bytes, Known: true}
		return []pinset.Op{drop, add.WithCharge(charge)}, nil
	}
	return next.OpsWithCharges([]pinset.StoredCharge{{Account: to.Name, Bytes: bytes}}), nil
}
