package pins

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// ErrPinned reports a pin that its owner already has.
var ErrPinned = errors.New("pinned already")

// Adopt commits pins of different CIDs in one step, with their timestamps. Their allocations are
// the preferred holders. It leaves out each pin that has an error in refused. Existing claims are
// kept, with ErrPinned, unless they become recursive or expire later. They do get a name and
// options that they lack, with ErrCompleted or ErrKeepsMore. A dry run commits nothing. w is the
// write that has stored the blocks, if there is one.
func (p *Pinset) Adopt(ctx context.Context, w Write, pins []api.Pin,
	dry bool) (refused []error, err error) {
	if err := consensus.CheckOwner(ctx); err != nil {
		return nil, err
	}
	who := consensus.OwnerOf(ctx).Name
	decide := func(ctx context.Context) (ops []pinset.Op, _ error) {
		refused = make([]error, len(pins))
		for i, pin := range pins {
			entry, err := p.o.Consensus.Local().Entry(ctx, pin.Cid)
			if err != nil {
				return nil, err
			}
			old, err := p.asked(ctx, entry.ClaimOf(who))
			if err != nil {
				return nil, err
			}
			pin, changes, known := p.adopted(old, pin, entry.ClaimOf(who).Pin)
			if !changes {
				refused[i] = known
				continue
			}
			entry, refused[i] = p.claimFor(ctx, w, entry, who, pin)
			if errors.As(refused[i], new(tooFewPeers)) { // not specific to this pin
				return nil, refused[i]
			}
			if refused[i] != nil {
				continue
			}
			if !pin.Timestamp.IsZero() {
				claim := entry.Claims[slices.IndexFunc(entry.Claims,
					func(c pinset.Claim) bool { return c.Owner == who })]
				claim.Pin.Timestamp = pin.Timestamp
				entry = entry.With(claim)
			}
			ops, refused[i] = append(ops, entry.Op()), known
		}
		return ops, nil
	}
	if dry {
		_, err = decide(ctx)
		return refused, err
	}
	_, err = p.o.Consensus.Transact(ctx, decide)
	w.noteCommit(err)
	return refused, err
}

// adopted returns the claim that results from adopting a pin, and whether it differs from the old
// one. Current is old with its actual number of copies. Known is nil if the pin is new or extended,
// and otherwise matches ErrPinned.
func (p *Pinset) adopted(old, pin, current api.Pin) (next api.Pin, changes bool, known error) {
	if !old.Defined() {
		return pin, true, nil
	}
	if old.MaxDepth == 0 && pin.MaxDepth != 0 {
		return deepened(old, pin, current), true, nil
	}
	next, changes = completed(old, pin, current)
	changes = changes && (old.ExpireAt.IsZero() || old.ExpireAt.After(p.o.Now()))
	switch {
	case extends(pin, old):
		next.ExpireAt, next.Timestamp = pin.ExpireAt, pin.Timestamp
		return next, true, nil
	case keepsMore(old, pin):
		return next, changes, ErrKeepsMore
	case changes:
		return next, true, ErrCompleted
	}
	return old, false, ErrPinned
}

// extends reports whether a pin has the mode of old, is not older, and expires later. Sources
// without timestamps, such as kubo, have no expiry either.
func extends(pin, old api.Pin) bool {
	return pin.Mode == old.Mode && !pin.Timestamp.Before(old.Timestamp) && !old.ExpireAt.IsZero() &&
		(pin.ExpireAt.IsZero() || pin.ExpireAt.Unix() > old.ExpireAt.Unix())
}
