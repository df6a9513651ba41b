package pins

import (
	"context"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// handOverPage is the number of pins read together, and the most that one log entry changes.
const handOverPage = 64

// HandOver gives all claims of an account to another one, and returns the number of their pins.
// They count toward the receiver's quota, even beyond its limit. The owner of ctx must have no
// quota. from may also be one resource, as the owner of its claims.
func (p *Pinset) HandOver(ctx context.Context, from string,
	to consensus.Owner) (moved int, err error) {
	pins, err := p.o.Consensus.Pins(ctx)
	if err != nil {
		return 0, err
	}
	err = consensus.EachPage(ctx, pins, handOverPage, consensus.Every, func(page []api.Pin) error {
		done, err := p.o.Consensus.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, _ error) {
			for _, pin := range page {
				more, err := p.handOverOps(ctx, pin.Cid, from, to)
				if err != nil {
					return nil, err
				}
				ops = append(ops, more...)
			}
			return ops, nil
		})
		moved += len(done.Errs)
		return err
	})
	return moved, err
}

// handOverOps returns the operation that hands over the claims on a CID, or none.
func (p *Pinset) handOverOps(ctx context.Context, c api.Cid, from string,
	to consensus.Owner) ([]pinset.Op, error) {
	entry, err := p.o.Consensus.Local().Entry(ctx, c)
	ofAccount := func(c pinset.Claim) bool { return consensus.AccountOf(c) == from }
	given := func(c pinset.Claim) bool { return ofAccount(c) || c.Owner == from }
	if err != nil || !slices.ContainsFunc(entry.Claims, given) {
		return nil, err
	}
	next := entry
	for _, old := range entry.Claims {
		if !given(old) {
			continue
		}
		claim := to.ClaimOf(old.Owner) // of a request, a name or the like
		claim.Pin = old.Pin
		if old.Owner == from && ofAccount(old) {
			claim = to.ClaimOf(to.Name)
			claim.Pin = pinset.Strictest(entry.Of(to.Name), old.Pin)
		}
		next = next.With(claim)
	}
	next = next.Without(ofAccount)
	if !to.Limited() {
		return next.Counting(nil), nil
	}
	counted, err := p.o.Consensus.Counted(c)
	charge := pinset.Counted{Account: to.Name}
	for _, before := range counted {
		charge.Bytes = max(charge.Bytes, before.Bytes)
	}
	if charge.Bytes == 0 && to.MaxBytes > 0 {
		charge.Bytes, _, _ = p.o.Node.Size(ctx, next.Pin, 0) // 0 unless this peer has all blocks
	}
	return next.Counting([]pinset.Counted{charge}), err
}
