package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
)

// ErrPinned reports that the owner already has a claim on the CID.
var ErrPinned = errors.New("pinned already")

// Adopt commits pins from another system in one log entry, with their timestamps. Their CIDs must
// differ, and their allocations are the preferred holders. w is the write that has stored their
// blocks, if there is one. A dry run commits nothing.
//
// refused has one result for each pin. A pin replaces an existing claim only if it makes the claim
// recursive or extends its lifetime. Otherwise its result matches ErrPinned, and the claim only
// gets its missing name and options, see ErrCompleted and ErrKeepsMore. A pin with any other error
// is not committed.
func (p *Pinset) Adopt(ctx context.Context, w Write, pins []clusterapi.Pin,
	dry bool) (refused []error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	who := authz.OwnerOf(ctx).Name
	decide := func(ctx context.Context) (ops []pinset.Op, _ error) {
		refused = make([]error, len(pins))
		for i, pin := range pins {
			entry, err := p.o.Consensus.Local().Entry(ctx, pin.Cid)
			if err != nil {
				return nil, err
			}
			old, err := p.Allocator.requestedPin(ctx, entry.ClaimOf(who))
			if err != nil {
				return nil, err
			}
			pin, changes, known := p.adoptedPin(old, pin, entry.ClaimOf(who).Pin)
			if !changes {
				refused[i] = known
				continue
			}
			entry, refused[i] = p.Allocator.Claim(ctx, w, entry, authz.OwnerOf(ctx).ClaimOf(who), pin)
			// A shortage of peers affects all pins, so the whole call fails.
			if errors.As(refused[i], new(tooFewPeers)) {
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
	_, err = p.o.Consensus.Transact(ctx, decide, consensus.CommitOptions{})
	w.noteCommit(err)
	return refused, err
}

// adoptedPin returns the claim that results from adopting a pin, and whether the claim changes. The
// argument old is the existing claim as requested; current is that claim with the default copies
// filled in. The error known matches ErrPinned, unless the pin is new, becomes recursive or expires
// later.
func (p *Pinset) adoptedPin(old, pin,
	current clusterapi.Pin) (next clusterapi.Pin, changes bool, known error) {
	if !old.Defined() {
		return pin, true, nil
	}
	if old.MaxDepth == 0 && pin.MaxDepth != 0 {
		return pinmerge.MakeRecursive(old, pin, current), true, nil
	}
	next, changes = pinmerge.Complete(old, pin, current)
	changes = changes && (old.ExpireAt.IsZero() || old.ExpireAt.After(p.o.Now()))
	switch {
	case expiresLater(pin, old):
		next.ExpireAt, next.Timestamp = pin.ExpireAt, pin.Timestamp
		return next, true, nil
	case keepsMore(old, pin):
		return next, changes, ErrKeepsMore
	case changes:
		return next, true, ErrCompleted
	}
	return old, false, ErrPinned
}

// expiresLater reports whether pin extends the lifetime of the claim old. Both must have the same
// mode, and pin's timestamp must not be before old's. A pin without a timestamp, such as one from
// kubo, thus extends nothing.
func expiresLater(pin, old clusterapi.Pin) bool {
	return pin.Mode == old.Mode && !pin.Timestamp.Before(old.Timestamp) && !old.ExpireAt.IsZero() &&
		(pin.ExpireAt.IsZero() || pin.ExpireAt.Unix() > old.ExpireAt.Unix())
}

// Adopt reports these errors for single pins. Both wrap ErrPinned.
var (
	// ErrCompleted reports an existing pin that gets a name or options that it was missing.
	ErrCompleted = fmt.Errorf("%w, and completed", ErrPinned)
	// ErrKeepsMore reports an existing pin that stays recursive or permanent, unlike the adopted one.
	// The existing pin may also have got a name or options that it was missing.
	ErrKeepsMore = fmt.Errorf("%w, and keeps more", ErrPinned)
)

// keepsMore reports whether the existing pin is recursive or permanent while the adopted one is
// not.
func keepsMore(old, pin clusterapi.Pin) bool {
	return old.MaxDepth != 0 && pin.MaxDepth == 0 || old.ExpireAt.IsZero() && !pin.ExpireAt.IsZero()
}
