package peer

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// Stores lists the members that hold content, which are all but the edges.
func (p *Peer) Stores(ctx context.Context) ([]peer.ID, error) {
	return p.members.StoringMembers(ctx)
}

// KnownStores lists the members that hold content. Unlike Stores it also works outside a cluster,
// where it knows only this peer.
func (p *Peer) KnownStores(ctx context.Context) ([]peer.ID, error) {
	cluster, err := p.members.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	return cluster.StoringMembers(), nil
}

// filesHeldElsewhere reports whether an edge may drop its copy of the cluster's files. The number
// of storing members with a complete copy must reach the size of a quorum. If there are fewer
// storing members than that, all of them must have one. A single one reads its copy first.
func (p *Peer) filesHeldElsewhere(ctx context.Context) bool {
	stores, err := p.Stores(ctx)
	if err != nil {
		return false
	}
	held, need := 0, max(1, min(len(p.consensus.RaftConfig.Voters())/2+1, len(stores)))
	for _, whole := range syncs.Parallel(stores, func(id peer.ID) bool {
		if !p.members.Contacts.Alive(id) {
			return false
		}
		whole, err := p.removals.hasFiles.Call(ctx, id, struct{}{})
		if err == nil && whole && need == 1 && len(p.files.HeldRoots()) > 0 {
			whole, err = p.reads.Shared(ctx, id, p.ID())
		}
		return err == nil && whole
	}) {
		if whole {
			held++
		}
	}
	return held >= need
}
