package pins

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins/placement"
)

// Decide returns the operations of a change, and the uses of content that they add or release. It
// may be called several times, as in consensus.Transact.
type Decide = func(context.Context) ([]records.Use, []pinset.Op, error)

// NewContent is content whose use count a commit may raise. It is gathered before the commit is
// decided.
type NewContent struct {
	Cid      clusterapi.Cid
	Previous clusterapi.Cid // the content's earlier version; see records.Use
}

// CommitUses commits the operations that decide returns, together with an owner's claims on the
// content whose use count changes, atomically. The owner has one claim on a CID, whatever the
// count. CommitUses first fetches and pins the gained content on this peer, or on another member if
// this peer has no space. If the commit replaces content, the holders that an acknowledgement needs
// fetch the gained content first too.
//
// Its errors are those of consensus.Transact. await waits for the holders that an acknowledgement
// needs.
func (p *Pinset) CommitUses(ctx context.Context, o consensus.CommitOptions, owner string,
	gained []NewContent, decide Decide) (await func(context.Context) error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	var w Write
	if len(gained) > 0 {
		ctx, w = p.BeginWrite(ctx, WriteOptions{Protect: true, Spill: true, Owner: owner})
		defer w.End()
	}
	w.options = o
	return p.commitUses(ctx, w, owner, gained, decide)
}

// commitUses is like CommitUses, but runs as part of the given Write. If any content is gained, the
// Write must protect its blocks.
func (p *Pinset) commitUses(ctx context.Context, w Write, owner string, gained []NewContent,
	decide Decide) (await func(context.Context) error, err error) {
	pins := make([]clusterapi.Pin, len(gained))
	for i, g := range gained {
		pins[i] = clusterapi.PinCid(g.Cid)
		pins[i].PinUpdate = g.Previous
	}
	var done consensus.Commit
	commit := func(ctx context.Context, w Write) (err error) {
		done, err = p.transactUses(ctx, w, owner, decide)
		if err != nil {
			return err
		}
		return p.awaitApplied(ctx, done.Index)
	}
	gathered, err := p.gatherer.commitContent(ctx, w, pins, partlyStored, commit)
	if err != nil {
		return nil, err
	}
	return p.awaitAll(ctx, owner, gathered, done.Index), nil
}

// transactUses commits the operations that decide returns, and the claims for their uses.
func (p *Pinset) transactUses(ctx context.Context, w Write, owner string,
	decide Decide) (consensus.Commit, error) {
	return p.transactWithTrials(ctx, w, func(ctx context.Context) ([]pinset.Op, error) {
		uses, ops, err := decide(ctx)
		if err != nil {
			return nil, err
		}
		claimed, err := p.Allocator.claimUses(ctx, w, owner, uses)
		if err != nil {
			return nil, err
		}
		return w.gathered.withSpilledSizes(append(ops, claimed...)...), nil
	})
}

// awaitAll returns the function that waits for the holders of gathered content. It also waits for
// content whose claim is unchanged, because the request may be a retry after a failed wait.
func (p *Pinset) awaitAll(ctx context.Context, owner string, gathered gatheredPins,
	index uint64) func(context.Context) error {
	var waits []func(context.Context) error
	var errs []error
	for c := range gathered {
		entry, err := p.o.Consensus.Local().Entry(ctx, c)
		if err != nil {
			errs = append(errs, err)
		} else if entry.Pin.Defined() {
			source := gathered.source(c, p.o.ID)
			waits = append(waits, p.awaitHolders(entry.Pin, entry.PinOf(owner), index, source))
		}
		if !entry.Pin.Defined() || !p.o.Reconciler.Wants(entry.Pin) {
			p.o.Reconciler.Hint(c.Cid) // this peer need not hold the content, so remove its local pin
		}
	}
	return func(ctx context.Context) error {
		for _, wait := range waits {
			errs = append(errs, wait(ctx))
		}
		return errors.Join(errs...)
	}
}

// useChange is the net change that one commit makes to the use count of one CID.
type useChange struct {
	cid                 clusterapi.Cid
	delta               int // the change of the use count
	name                string
	relabeled, uploaded bool
	previous            clusterapi.Cid // the content's earlier version; see records.Use
	copiesOf            string         // the owner whose number of copies a new claim takes, if any
}

// sumUses returns one change for each CID. Decrements come first, so that they free quota for the
// increments.
func sumUses(uses []records.Use) []*useChange {
	var changes []*useChange
	byCid := make(map[clusterapi.Cid]*useChange)
	for _, u := range uses {
		change := byCid[u.Cid]
		if change == nil {
			change = &useChange{cid: u.Cid}
			byCid[u.Cid] = change
			changes = append(changes, change)
		}
		if u.Release {
			change.delta--
			continue
		}
		if u.Relabel {
			change.relabeled = true
		} else {
			change.delta++
		}
		change.name, change.uploaded = u.Name, u.Uploaded
		change.previous = u.Previous
		change.copiesOf = u.CopiesOf
	}
	slices.SortStableFunc(changes, func(a, b *useChange) int { return cmp.Compare(a.delta, b.delta) })
	return changes
}

// claimUses returns the operations on the pins whose use count changes for an owner.
func (a *Allocator) claimUses(ctx context.Context, w Write, owner string,
	uses []records.Use) (ops []pinset.Op, err error) {
	replaces := replacesContent(uses)
	for _, change := range sumUses(uses) {
		if change.delta == 0 && !change.relabeled {
			continue
		}
		entry, err := a.local.Entry(ctx, change.cid)
		if err != nil {
			return nil, err
		}
		next, err := a.addUses(ctx, w, entry, owner, *change)
		if err != nil {
			return nil, err
		}
		// Remove the short-lived claim that protected the uploaded content. Do so after adding the use,
		// so that the pin keeps its holders.
		if change.uploaded {
			rest := next.Without(temporaryClaimOf(authz.OwnerOf(ctx).Name, a.now()))
			next = a.TrimHolders(ctx, w, rest)
		}
		if replaces {
			next, err = a.replicateSuccessor(ctx, w, next, owner)
			if err != nil {
				return nil, err
			}
		}
		if !next.Pin.Defined() && !entry.Pin.Defined() {
			continue
		}
		ops = append(ops, next.OpsWithCharges(nil)...) // update the quota charges to match the new claims
	}
	return ops, nil
}

// temporaryClaimOf selects an owner's claim if it expires within an hour.
func temporaryClaimOf(owner string, now time.Time) func(pinset.Claim) bool {
	return func(c pinset.Claim) bool {
		return c.Owner == owner && c.Pin.ExpiredAt(now.Add(time.Hour))
	}
}

// addUses returns an entry in which the given owner's use count has changed by change.delta. Only
// an increase needs holders to be chosen.
func (a *Allocator) addUses(ctx context.Context, w Write, entry pinset.Entry, owner string,
	change useChange) (pinset.Entry, error) {
	pin := entry.PinOf(owner)
	name, delta := change.name, change.delta
	count := records.Uses(pin) + delta
	if count <= 0 {
		rest := entry.Without(func(c pinset.Claim) bool { return c.Owner == owner })
		return a.TrimHolders(ctx, w, rest), nil
	}
	if !pin.Defined() {
		pin = clusterapi.PinWithOpts(entry.Cid, clusterapi.PinOptions{Name: name})
	} else if delta == 0 {
		pin.Name = cmp.Or(name, pin.Name)
	}
	pin.Metadata = maps.Clone(pin.Metadata)
	delete(pin.Metadata, records.UsesKey)
	if count > 1 {
		if pin.Metadata == nil {
			pin.Metadata = make(map[string]string)
		}
		pin.Metadata[records.UsesKey] = strconv.Itoa(count)
	}
	claim := w.options.PayerFor(ctx).ClaimOf(owner)
	claim.Pin = pin
	if delta > 0 {
		return a.claimUse(ctx, w, entry, claim, change)
	}
	return entry.With(claim), nil
}

// claimUse is like Claim, for a new use of content. A new version prefers the holders of its
// earlier version.
func (a *Allocator) claimUse(ctx context.Context, w Write, entry pinset.Entry, claim pinset.Claim,
	change useChange) (pinset.Entry, error) {
	claim.Copies = entry.ClaimOf(claim.Owner).Copies
	pin, err := a.requestedPin(ctx, claim)
	if err != nil {
		return entry, err
	}
	if change.copiesOf != "" {
		own, err := a.policy.OwnCopies(ctx, change.copiesOf)
		if err != nil {
			return entry, err
		}
		own.SetIn(&pin.PinOptions)
	}
	pin.Allocations = []peer.ID{a.self}
	if change.previous.Defined() && !change.previous.Equals(entry.Cid) {
		entry.Previous = change.previous
	}
	if change.previous.Defined() && entry.Family == "" && len(entry.Pin.UserAllocations) == 0 {
		previous, err := a.local.Entry(ctx, change.previous)
		if err != nil {
			return entry, err
		}
		if len(previous.Pin.Allocations) > 0 {
			entry.Family = placement.PinOf(previous).Key
			// Replace the pin's holders. The old ones keep their copies until the new ones confirm theirs.
			entry.Pin.Allocations = nil
			pin.Allocations = previous.Pin.Allocations
		}
	}
	return a.Claim(ctx, w, entry, claim, pin)
}
