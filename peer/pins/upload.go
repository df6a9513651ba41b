package pins

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/borrow"
	"github.com/underlay/underlay/peer/pins/placement"
)

// Place chooses the holders of an upload before its CID is known. It refuses impossible options.
func (p *Pinset) Place(ctx context.Context, o api.PinOptions) ([]peer.ID, error) {
	copies, _, err := p.copiesFor(ctx, "", o)
	if err != nil {
		return nil, err
	}
	if err := p.checkChosen(ctx, o.UserAllocations, nil); err != nil {
		return nil, err
	}
	cluster, err := p.o.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	if copies.Min < 0 {
		return slices.DeleteFunc(cluster.Stores(), func(id peer.ID) bool { return !p.o.Alive(id) }), nil
	}
	pin := placement.Pin{Key: rand.Text(), Min: copies.Min, Max: copies.Max, Chosen: o.UserAllocations,
		Write: &placement.Write{Need: copies.Min, Here: p.o.ID}}
	step := placement.Next(pin, cluster)
	if err := placement.CheckWrite(pin, cluster, step); err != nil {
		return nil, refusalOf(pin, cluster, err)
	}
	return step.Add, nil
}

// Whole reports whether the DAG below a CID is complete where the request has stored its blocks: on
// this peer's node, or on its lender.
func (p *Pinset) Whole(ctx context.Context, c api.Cid) (bool, error) {
	if loan := borrow.Of(ctx); loan.Used() {
		return loan.Whole(ctx, c)
	}
	_, whole, err := p.o.Node.Size(blocks.WithOverflow(ctx, nil), api.PinCid(c), 0)
	return whole, err
}

// PinUploaded pins uploaded content, preferably on the holders that Place chose. The caller then
// calls the release from Uploads, followed by await, which waits for the holders that an
// acknowledgement needs. If the upload had only a part of the DAG, the rest is fetched in the
// background, and await returns immediately.
func (p *Pinset) PinUploaded(ctx context.Context, c api.Cid, o api.PinOptions,
	holders []peer.ID) (await func(context.Context) error, err error) {
	if err := consensus.CheckOwner(ctx); err != nil {
		return nil, err
	}
	wanted := api.PinWithOpts(c, o)
	complete, err := p.Whole(ctx, c)
	if err != nil {
		return nil, err
	}
	if !complete {
		_, err := p.Pin(ctx, c, o)
		return func(context.Context) error { return nil }, err
	}
	decide := p.withOptions(ctx, c, o)
	return p.pinContent(ctx, wanted, true, func(old api.Pin) (api.Pin, error) {
		pin, err := decide(old)
		if len(pin.Allocations) == 0 {
			pin.Allocations = holders
		}
		return pin, err
	})
}
