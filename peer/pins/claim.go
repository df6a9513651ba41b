package pins

import (
	"context"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Allocator decides the next entry of a pin: its claims, copies, size and holders. It cannot
// commit, so a transaction may repeat its calls. It reserves space on the holders that it adds.
type Allocator struct {
	self        peer.ID
	local       consensus.PinReader
	node        *ipfs.LocalPins
	holdings    *holdings.Holdings
	policy      *replication.Policy
	cluster     func(context.Context) (placement.Cluster, error)
	alive       func(peer.ID) bool
	sizeOn      func(context.Context, peer.ID, clusterapi.Cid) (uint64, error)
	reserve     func(holders []peer.ID, bytes uint64)
	now         func() time.Time
	ackReplicas func() int
}

// Claim returns an entry with a new claim and its holders, and commits nothing. made names the
// claim's owner and paying account, see authz.Owner.ClaimOf. Claim fills in omitted options,
// and refuses impossible ones. The claim needs only as many connected peers as it asks for itself,
// and none if it asks for fewer copies than the claim that it replaces.
func (a *Allocator) Claim(ctx context.Context, w Write, e pinset.Entry, made pinset.Claim,
	wanted clusterapi.Pin) (pinset.Entry, error) {
	copies, origin, err := a.copiesFor(ctx, w, made.Owner, wanted.PinOptions)
	if err != nil {
		return e, err
	}
	copies.SetIn(&wanted.PinOptions)
	switch {
	case !wanted.ExpireAt.IsZero() && wanted.ExpireAt.Before(a.now()):
		return e, badPin("the pin of %s would expire in the past", wanted.Cid)
	case e.Pin.Defined() && e.Pin.Type != wanted.Type:
		return e, badPin("%s is pinned as %s; unpin it first", wanted.Cid, e.Pin.Type)
	}
	if err := checkMode(wanted, e.PinOf(made.Owner)); err != nil {
		return e, err
	}
	// A pin update inherits its preferred holders, so they are not checked again.
	if !wanted.PinUpdate.Defined() {
		if err := a.checkChosen(ctx, wanted.UserAllocations, e.Pin.UserAllocations); err != nil {
			return e, err
		}
	}
	e, err = a.withFamily(ctx, e, wanted.PinUpdate)
	if err != nil {
		return e, err
	}
	request := a.holderRequestFor(e, max(0, copies.Min), wanted.Allocations)
	if w.appendsTo.cid.Defined() && !e.Pin.Defined() {
		e.Previous = w.appendsTo.cid
		request.Prefer = slices.Concat(w.appendsTo.holders, request.Prefer)
	}
	if w.upload != nil {
		request.Prefer = slices.Concat(request.Prefer, w.upload.Holders())
	}
	request.chosen = wanted.UserAllocations
	wanted.Timestamp, wanted.Allocations = a.now(), nil
	if !api.HasAutoName(wanted) { // a renamed pin
		wanted.Metadata = pinmerge.WithoutNameMark(wanted.Metadata)
	}
	made.Pin, made.Copies = wanted, origin
	next, err := a.withHolders(ctx, w, e.With(made), e.Pin, request)
	if err != nil && wantsFewerCopies(wanted, e.WithoutExpired(a.now()).PinOf(made.Owner)) {
		request.Need = 0
		next, err = a.withHolders(ctx, w, e.With(made), e.Pin, request)
	}
	if err != nil {
		return e, err
	}
	if next.Pin.IsPinEverywhere() && needsSize(next, e.Pin) {
		next.Bytes = a.sizeIfWhole(ctx, w, next.Pin)
	}
	if w.upload != nil && !e.Pin.Defined() {
		w.upload.Offer(e.Cid.Cid, next.Pin.Allocations)
	}
	return next, nil
}

// wantsFewerCopies reports whether a claim asks for fewer copies than the one that it replaces.
func wantsFewerCopies(claim, old clusterapi.Pin) bool {
	if !old.Defined() || claim.IsPinEverywhere() {
		return false
	}
	return old.IsPinEverywhere() || claim.ReplicationFactorMin < old.ReplicationFactorMin ||
		claim.ReplicationFactorMin == old.ReplicationFactorMin &&
			claim.ReplicationFactorMax < old.ReplicationFactorMax
}

// mergeAdd merges the pin of an add request with the owner's earlier claim, and names it. The pin
// of any other request is returned unchanged.
//
// The pin in the parameter held combines the claims of all owners, if this owner may see them; see
// Write.Inherits.
func (a *Allocator) mergeAdd(w Write, pin, before, held clusterapi.Pin) clusterapi.Pin {
	switch {
	case !w.Merge:
		return pin
	case before.Defined() && !before.ExpiredAt(a.now()):
		pin = pinmerge.Add(pin, before)
	case w.Inherits && held.Defined():
		pin = pinmerge.AddToOthers(pin, held)
	}
	return pinmerge.WithAutoName(pin, w.DefaultName)
}

// decideEntry returns an entry in which the owner of ctx has the claim that decide returns. For a
// request that adds content, that claim is merged with the owner's earlier one, see mergeAdd.
func (a *Allocator) decideEntry(ctx context.Context, w Write, entry pinset.Entry,
	decide decision) (pinset.Entry, error) {
	who := authz.OwnerOf(ctx)
	held := who.Mask(entry).Pin
	if !who.Sees(entry) {
		held = clusterapi.Pin{}
	}
	mine, err := a.requestedPin(ctx, entry.ClaimOf(who.Name))
	if err != nil {
		return entry, err
	}
	pin, err := decide(mine)
	if err != nil {
		return entry, err
	}
	if replication.CopiesOf(pin.PinOptions) != (replication.Copies{}) {
		// The request names a number of copies. To compare it, mergeAdd needs the old claim with the
		// default copies filled in.
		mine = entry.PinOf(who.Name)
	}
	return a.Claim(ctx, w, entry, who.ClaimOf(who.Name), a.mergeAdd(w, pin, mine, held))
}

// checkMode refuses to turn a recursive pin into a direct one, because the blocks below it would be
// lost.
func checkMode(pin, old clusterapi.Pin) error {
	if old.Defined() && old.Mode == clusterapi.PinModeRecursive &&
		pin.Mode != clusterapi.PinModeRecursive {
		return badPin("%s is pinned recursively; unpin it first", pin.Cid)
	}
	return nil
}
