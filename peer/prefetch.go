package peer

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/prefetch"
)

func (p *Peer) openPrefetcher(context.Context) error {
	exchange, err := ipfs.Members(p.node)
	if err != nil {
		return err
	}
	p.prefetcher = prefetch.New(prefetch.Options{Offer: exchange.Offer,
		Blocks: p.node.Blockstore, Members: p.members.Blocks(), Transport: p.Transport(),
		NearlyFull: p.maintainer.NearlyFull,
	})
	return nil
}

// prefetchHolders selects the holders that fetch an upload's blocks while it is still running. It
// selects only as many as must acknowledge the upload, because more would slow it down.
func (p *Peer) prefetchHolders(holders []peer.ID) []peer.ID {
	needed := p.tuning.Load().AckReplicas
	if slices.Contains(holders, p.ID()) {
		needed--
	}
	others := slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return id == p.ID() || !p.members.Contacts.Alive(id) })
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return others[:max(0, min(needed, len(others)))]
}
