package pins

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/placement"
)

// BeginUpload is BeginWrite for a caller without access to the node. It also returns the store for
// the blocks.
func (p *Pinset) BeginUpload(ctx context.Context,
	o WriteOptions) (context.Context, Write, ipld.DAGService) {
	ctx, w := p.BeginWrite(ctx, o)
	return ctx, w, p.o.DAG
}

// Place chooses the holders of an upload before its CID is known. It refuses impossible options.
func (p *Pinset) Place(ctx context.Context, o clusterapi.PinOptions) ([]peer.ID, error) {
	copies, _, err := p.Allocator.copiesFor(ctx, Write{}, "", o)
	if err != nil {
		return nil, err
	}
	if err := p.Allocator.checkChosen(ctx, o.UserAllocations, nil); err != nil {
		return nil, err
	}
	cluster, err := p.o.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	if copies.Min < 0 {
		return slices.DeleteFunc(cluster.StoringMembers(),
			func(id peer.ID) bool { return !p.o.Alive(id) }), nil
	}
	pin := placement.Pin{Key: rand.Text(), Min: copies.Min, Max: copies.Max, Chosen: o.UserAllocations,
		Write: &placement.Write{Need: copies.Min, Receiver: p.o.ID}}
	step := placement.Next(pin, cluster)
	if err := placement.CheckWrite(pin, cluster, step); err != nil {
		return nil, placementError(pin, cluster, err)
	}
	return step.Add, nil
}

// Whole reports whether the DAG below a CID is complete where a write has stored its blocks: on
// this peer's node, or on its spill target.
func (p *Pinset) Whole(ctx context.Context, w Write, c clusterapi.Cid) (bool, error) {
	if w.SpillTarget() != "" {
		return w.spiller.Whole(ctx, c)
	}
	return p.gatherer.hasDAG(ctx, c)
}

// PinUploaded pins uploaded content, preferably on the holders that Place chose. The caller then
// ends the write, and calls await, which waits for the holders that an acknowledgement needs. If
// the upload had only a part of the DAG, the rest is fetched in the background, and await returns
// immediately.
func (p *Pinset) PinUploaded(ctx context.Context, w Write, c clusterapi.Cid,
	o clusterapi.PinOptions, holders []peer.ID) (await func(context.Context) error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	wanted := clusterapi.PinWithOpts(c, o)
	complete, err := p.Whole(ctx, w, c)
	if err != nil {
		return nil, err
	}
	decide := p.withOptions(ctx, c, o)
	if !complete {
		_, err := p.commitClaim(ctx, w, c, decide)
		return func(context.Context) error { return nil }, err
	}
	return p.pinContent(ctx, w, wanted, allStored, func(old clusterapi.Pin) (clusterapi.Pin, error) {
		pin, err := decide(old)
		if len(pin.Allocations) == 0 {
			pin.Allocations = holders
		}
		return pin, err
	})
}

// PinChanged is PinUploaded for an upload that omits the blocks of an existing pin, base. It
// commits the pin only when one member has the whole DAG, and prefers the holders of base. The
// error has the status 409 unless the owner of ctx sees a pin of base.
func (p *Pinset) PinChanged(ctx context.Context, w Write, c, base clusterapi.Cid,
	o clusterapi.PinOptions) (await func(context.Context) error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	earlier, err := p.currentEntry(ctx, base)
	if errors.Is(err, state.ErrNotFound) || err == nil && !authz.OwnerOf(ctx).Sees(earlier) {
		return nil, httperr.With(http.StatusConflict,
			fmt.Errorf("the base %s is not pinned; upload all of the content", base))
	}
	if err != nil {
		return nil, fmt.Errorf("read pin of %s: %w", base, err)
	}
	wanted := clusterapi.PinWithOpts(c, o)
	wanted.PinUpdate = base
	decide := p.withOptions(ctx, c, o)
	return p.pinContent(ctx, w, wanted, partlyStored,
		func(old clusterapi.Pin) (clusterapi.Pin, error) {
			pin, err := decide(old)
			if len(pin.Allocations) == 0 {
				pin.Allocations = earlier.Pin.Allocations
			}
			if !pin.PinUpdate.Defined() && !c.Equals(base) {
				// With PinUpdate set, the other holders also skip the blocks of the earlier version.
				pin.PinUpdate = base
			}
			return pin, err
		})
}

// CommitUpload is PinUploaded for a resource that makes its own claim on complete content. decide
// returns the owner of that claim and all operations of the commit, as in consensus.Transact. It
// must make the claim with the Write that it gets.
func (p *Pinset) CommitUpload(ctx context.Context, w Write, c clusterapi.Cid,
	decide func(context.Context, Write) (owner string, _ []pinset.Op, _ error),
) (await func(context.Context) error, err error) {
	var owner string
	var index uint64
	commit := func(ctx context.Context, w Write) error {
		done, err := p.transactWithTrials(ctx, w, func(ctx context.Context) (ops []pinset.Op, err error) {
			owner, ops, err = decide(ctx, w)
			return w.gathered.withSpilledSizes(ops...), err
		})
		if err != nil {
			return err
		}
		index = done.Index
		return p.awaitApplied(ctx, index)
	}
	gathered, err := p.gatherer.commitContent(ctx, w, []clusterapi.Pin{clusterapi.PinCid(c)},
		allStored, commit)
	if err != nil {
		return nil, err
	}
	return p.awaitAll(ctx, owner, gathered, index), nil
}

// AwaitClaim waits for the holders that the acknowledgement of an owner's claim needs, whichever
// peer has committed it. The error is state.ErrNotFound if there is no such claim.
func (p *Pinset) AwaitClaim(ctx context.Context, c clusterapi.Cid, owner string) error {
	entry, err := p.currentEntry(ctx, c)
	if err != nil {
		return err
	}
	if !entry.PinOf(owner).Defined() {
		return state.ErrNotFound
	}
	const unknownSource = ""
	return p.awaitHolders(entry.Pin, entry.PinOf(owner), entry.Revision, unknownSource)(ctx)
}
