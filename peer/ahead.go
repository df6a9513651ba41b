package peer

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ahead"
	"github.com/underlay/underlay/peer/ipfs"
)

// Ahead copies running uploads to their future holders. It belongs to the peer.
func (p *Peer) Ahead() *ahead.Ahead { return p.ahead }

func (p *Peer) openAhead(context.Context) error {
	exchange, err := ipfs.Members(p.node)
	if err != nil {
		return err
	}
	p.ahead = ahead.New(ahead.Options{Offer: exchange.Offer,
		Blocks: p.node.Blockstore, Members: p.others.Blocks(), Transport: p.Transport(),
		Holders: func(ctx context.Context) ([]peer.ID, error) {
			holders, err := p.pinset.Place(ctx, api.PinOptions{})
			return p.awaited(holders), err
		},
		Crowded: p.keeper.Crowded,
	})
	return nil
}

// awaited selects the holders that fetch an upload while it runs. It takes only as many as an
// acknowledgement needs, because more of them would slow it down.
func (p *Peer) awaited(holders []peer.ID) []peer.ID {
	needed := p.tuning.Load().AckReplicas - 1
	others := slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return id == p.ID() || !p.others.Connected(id) })
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return others[:max(0, min(needed, len(others)))]
}

// Uploads returns the store for the blocks of an upload, which is this peer's node. The holders
// fetch blocks that are stored with the returned context while the upload runs. No collection
// removes them before release is called.
func (a API) Uploads(ctx context.Context,
	holders []peer.ID) (_ context.Context, to ipld.DAGService, release func()) {
	node, spread := a.peer.node, *a.peer.ahead
	spread.Holders = func(context.Context) ([]peer.ID, error) { return a.peer.awaited(holders), nil }
	lock := node.Blockstore.PinLock(ctx)
	ctx, end := spread.Begin(ctx)
	return ctx, node.DAG, sync.OnceFunc(func() {
		end()
		lock.Unlock(ctx)
	})
}
