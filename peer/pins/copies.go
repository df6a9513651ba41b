package pins

import (
	"cmp"
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/replication"
)

// copiesFor returns the number of copies that an owner's claim gets with the given options. The
// second result says whether that number is the default or was requested.
func (a *Allocator) copiesFor(ctx context.Context, w Write, owner string,
	o clusterapi.PinOptions) (replication.Copies, pinset.Copies, error) {
	rules, err := a.policy.RulesFor(ctx, owner)
	if err != nil {
		return replication.Copies{}, 0, err
	}
	requested, usual := replication.CopiesOf(o), rules.DefaultOf(owner)
	if requested == (replication.Copies{}) { // the default may exceed the number of members
		return usual, pinset.DefaultCopies, nil
	}
	copies := replication.Copies{Min: cmp.Or(requested.Min, usual.Min),
		Max: cmp.Or(requested.Max, usual.Max)}
	if err := copies.Check(); err != nil {
		return replication.Copies{}, 0, err
	}
	if requested.Min > 1 && !w.restoring {
		members, err := a.storingMembers(ctx)
		if err != nil {
			return replication.Copies{}, 0, err
		}
		if requested.Min > len(members) {
			return replication.Copies{}, 0, badPin("the pin needs %d copies (replication-min), and the "+
				"cluster has %d peers that store pins", requested.Min, len(members))
		}
	}
	return copies, pinset.OwnCopies, nil
}

// requestedPin returns the pin of a claim with the options that its owner has requested. The number
// of copies is unset if the claim follows the default.
func (a *Allocator) requestedPin(ctx context.Context, c pinset.Claim) (clusterapi.Pin, error) {
	if !c.Pin.Defined() {
		return clusterapi.Pin{}, nil
	}
	rules, err := a.policy.RulesFor(ctx, c.Owner)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	if rules.FollowsDefault(c) {
		replication.Copies{}.SetIn(&c.Pin.PinOptions)
	}
	return c.Pin, nil
}

// RequestedCopies returns the requested minimum and maximum copies of the claim that RepinAt would
// edit. Both are 0 if the claim follows the default. Without such a claim it returns the pin's
// copies.
func (p *Pinset) RequestedCopies(ctx context.Context, c clusterapi.Cid) (low, high int, err error) {
	entry, err := p.currentEntry(ctx, c)
	if err != nil {
		return 0, 0, err
	}
	pin := entry.Pin
	if claim, editable := authz.OwnerOf(ctx).EditableClaim(entry.Claims); editable {
		pin, err = p.Allocator.requestedPin(ctx, claim)
		if err != nil {
			return 0, 0, err
		}
	}
	return pin.ReplicationFactorMin, pin.ReplicationFactorMax, nil
}

// mergedClaim merges two claims, keeping the stricter options. The result follows the default
// copies only if both claims do. The first claim has no Pin if it is new.
func (a *Allocator) mergedClaim(ctx context.Context,
	into, other pinset.Claim) (pinset.Claim, error) {
	origin := pinset.DefaultCopies
	for _, c := range []pinset.Claim{into, other} {
		requested, err := a.requestedPin(ctx, c)
		if err != nil {
			return pinset.Claim{}, err
		}
		if replication.CopiesOf(requested.PinOptions) != (replication.Copies{}) {
			origin = pinset.OwnCopies
		}
	}
	into.Pin = pinmerge.Strictest(into.Pin, other.Pin)
	into.Copies = origin
	return into, nil
}

// copiesToAck returns how many holders must have a pin before a claim on it is acknowledged. The
// number includes unreachable holders only if the claim's minimum of copies needs them. The claims
// of other owners do not affect it.
func (a *Allocator) copiesToAck(pin, claim clusterapi.Pin, holders []peer.ID) int {
	if !claim.Defined() {
		claim = pin
	}
	if claim.IsPinEverywhere() {
		return a.ackReplicas()
	}
	alive := 0
	for _, id := range holders {
		if a.alive(id) {
			alive++
		}
	}
	copies := replication.CopiesOf(claim.PinOptions)
	return min(a.ackReplicas(), max(1, copies.Min, min(copies.Max, alive)))
}

// needNotHold reports whether an owner's pin with these options can be stored on other members
// only.
func (a *Allocator) needNotHold(ctx context.Context, owner string,
	o clusterapi.PinOptions) (bool, error) {
	copies, _, err := a.copiesFor(ctx, Write{}, owner, o)
	if err != nil {
		return false, err
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return false, err
	}
	stores := cluster.StoringMembers()
	return copies.Min > 0 && copies.Min < len(stores) || !slices.Contains(stores, a.self), nil
}
