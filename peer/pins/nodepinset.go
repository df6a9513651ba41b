package pins

import (
	"context"
	"errors"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
)

// NodePinset is the pinset for kubo's commands. These store their blocks on this peer's node, so
// NodePinset also changes the node's local pins. Its methods take the Write from the context,
// because kubo passes nothing else to its pinner.
type NodePinset struct{ *Pinset }

// ForNode returns the pinset for kubo's commands.
func (p *Pinset) ForNode() NodePinset { return NodePinset{p} }

// Now returns the cluster time (from all members' clocks) used to expire pins.
func (p NodePinset) Now() time.Time { return p.o.Now() }

// ClaimsRecursively reports whether the owner of ctx has an unexpired recursive claim on a CID. The
// claims of others do not count, because they may end at any time.
func (p NodePinset) ClaimsRecursively(ctx context.Context, c cid.Cid) (bool, error) {
	entry, err := p.currentEntry(ctx, clusterapi.NewCid(c))
	if errors.Is(err, state.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read pin of %s: %w", c, err)
	}
	own := entry.PinOf(authz.OwnerOf(ctx).Name)
	return own.Defined() && own.MaxDepth != 0 && !own.ExpiredAt(p.o.Now()), nil
}

// PinAndCommit pins a CID on this peer's node and commits the pin to the cluster. First it fetches
// missing blocks, unless stored says that the caller has just stored all of them. An existing pin
// keeps its options except name, mode and expiry. await waits for the holders that an
// acknowledgement needs, see awaitHolders. If the write of ctx may spill, a spill target stores the
// content when this peer has no space.
//
// The caller protects the blocks that it has stored until PinAndCommit returns, with the node's pin
// lock. When the commit fails or is cancelled, PinAndCommit removes the local pin.
func (p NodePinset) PinAndCommit(ctx context.Context, c cid.Cid, mode clusterapi.PinMode,
	name string, stored bool) (await func(context.Context) error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	wanted := clusterapi.PinWithOpts(clusterapi.NewCid(c), clusterapi.PinOptions{Mode: mode})
	if mode != clusterapi.PinModeRecursive {
		old, err := p.currentEntry(ctx, wanted.Cid)
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return nil, err
		}
		// Refuse a change from recursive to direct now, before the local pin is changed.
		if err := checkMode(wanted, old.PinOf(authz.OwnerOf(ctx).Name)); err != nil {
			return nil, err
		}
		wanted = pinmerge.Strictest(wanted, old.Pin) // other claims may need the whole DAG
	}
	w := writeOf(ctx)
	if !stored && wanted.MaxDepth != 0 {
		if w.appendsTo, err = p.previousEntry(ctx, c); err != nil {
			return nil, fmt.Errorf("read the pins that %s links to: %w", c, err)
		}
		wanted.PinUpdate = w.appendsTo.cid
	}
	return p.pinContent(ctx, w, wanted, stored, p.keepOptions(wanted.Cid, mode, name))
}

// pinContent gathers the content of the wanted pin, and commits the claim that decide returns. See
// PinAndCommit for the argument stored and the result await.
func (p *Pinset) pinContent(ctx context.Context, w Write, wanted clusterapi.Pin, stored bool,
	decide decision) (await func(context.Context) error, err error) {
	var done committedEntry
	commit := func(ctx context.Context, w Write) (err error) {
		done, err = p.commitClaim(ctx, w, wanted.Cid, decide)
		if err != nil {
			return err
		}
		return p.awaitApplied(ctx, done.index)
	}
	gathered, err := p.gatherer.commitContent(ctx, w, []clusterapi.Pin{wanted}, stored, commit)
	if err != nil {
		return nil, err
	}
	claim := done.PinOf(authz.OwnerOf(ctx).Name)
	return p.awaitHolders(done.Pin, claim, done.index, gathered.source(wanted.Cid, p.o.ID)), nil
}

// Unpin removes the claim of the owner of ctx on a pin. The error is state.ErrNotFound when there
// is none. Without other claims the holders remove their local pins in the background.
func (p NodePinset) Unpin(ctx context.Context, c cid.Cid) error {
	_, index, err := p.endClaim(ctx, clusterapi.NewCid(c))
	if err != nil {
		return err
	}
	if err := p.o.Consensus.WaitApplied(ctx, index); err != nil {
		return fmt.Errorf("commit unpin of %s: %w", c, err)
	}
	return nil
}

// Update pins the CID "to" with all options of the pin of "from". If unpin is set, it removes the
// old pin in the same commit. The error is state.ErrNotFound if the old pin is missing or has
// expired, and consensus.ErrConflict if either pin has changed meanwhile. See PinAndCommit for the
// result await.
func (p NodePinset) Update(ctx context.Context, from, to cid.Cid,
	unpin bool) (await func(context.Context) error, err error) {
	old, err := p.currentEntry(ctx, clusterapi.NewCid(from))
	if err != nil {
		return nil, fmt.Errorf("read pin of %s: %w", from, err)
	}
	pin, err := p.inheritedPin(ctx, old)
	who := authz.OwnerOf(ctx)
	// An expired pin counts as missing, because the new pin would inherit its expiry.
	if err == nil && (!who.Sees(old) || pin.ExpiredAt(p.o.Now())) {
		err = state.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read pin of %s: %w", from, err)
	}
	entry, err := p.currentEntry(ctx, clusterapi.NewCid(to))
	if err != nil && !errors.Is(err, state.ErrNotFound) {
		return nil, fmt.Errorf("read pin of %s: %w", to, err)
	}
	var ops []pinset.Op
	// The unpin precedes the new pin, so that the old pin no longer counts toward the quota.
	if unpin {
		rest, err := p.unpinAndTrim(ctx, old)
		if err != nil {
			return nil, fmt.Errorf("unpin %s: %w", from, err)
		}
		ops = append(ops, rest.Op())
	}
	pin.Cid, pin.PinUpdate = clusterapi.NewCid(to), clusterapi.NewCid(from)
	return p.commitUpdate(ctx, writeOf(ctx), ops, entry, pin)
}

// commitUpdate commits the given unpins together with the caller's claim on a pin. entry is the
// pin's current entry. See PinAndCommit for the result await.
func (p *Pinset) commitUpdate(ctx context.Context, w Write, unpins []pinset.Op, entry pinset.Entry,
	pin clusterapi.Pin) (await func(context.Context) error, err error) {
	who := authz.OwnerOf(ctx)
	wanted := pinmerge.Strictest(pin, entry.Pin)
	// Prefer the holders of the earlier version, because they have most of the blocks.
	wanted.Allocations = pin.Allocations
	wanted.PinUpdate = pin.PinUpdate
	var done committedEntry
	commit := func(ctx context.Context, w Write) error {
		next, err := p.Allocator.Claim(ctx, w, entry, who.ClaimOf(who.Name), pin)
		if err == nil && len(unpins) > 0 {
			next, err = p.Allocator.replicateSuccessor(ctx, w, next, who.Name)
		}
		if err != nil {
			return err
		}
		result, err := p.o.Consensus.Commit(ctx, consensus.CommitOptions{Atomic: true},
			w.gathered.withSpilledSizes(append(unpins, next.Op())...)...)
		if err == nil {
			err = result.Err()
		}
		if err != nil {
			return fmt.Errorf("commit update of pin %s to %s: %w", pin.PinUpdate, pin.Cid, err)
		}
		done = committedEntry{next, result.Index}
		return nil
	}
	gathered, err := p.gatherer.commitContent(ctx, w, []clusterapi.Pin{wanted}, partlyStored, commit)
	if err != nil {
		return nil, err
	}
	// Let the reconciler check the local pin, because this peer may not be a holder.
	p.o.Reconciler.Hint(pin.Cid.Cid)
	source := gathered.source(pin.Cid, p.o.ID)
	return p.awaitHolders(done.Pin, done.PinOf(who.Name), done.index, source), nil
}

// keepOptions returns the decision for a pin made by a kubo command. It keeps the options of an
// existing pin except name, mode and expiry. This peer is preferred, because it has the blocks.
func (p NodePinset) keepOptions(c clusterapi.Cid, mode clusterapi.PinMode, name string) decision {
	return func(old clusterapi.Pin) (clusterapi.Pin, error) {
		// old is zero if the owner has no pin yet.
		pin := clusterapi.PinWithOpts(c, pinmerge.Repin(old.PinOptions, name, mode))
		pin.Allocations = []peer.ID{p.o.ID}
		return pin, nil
	}
}
