package peer

import (
	"context"

	"github.com/underlay/underlay/peer/members"
)

// capacity returns the part of this peer's greeting that decides how many pins it gets.
func (p *Peer) capacity(ctx context.Context) members.Capacity {
	s := members.Capacity{Queue: p.reconciler.Queued(), Stuck: p.reconciler.AnyStuck(),
		Fetching: p.isFetching(p.ID()), Tags: p.tags(), Edge: p.opts.Edge}
	// Blocks go from surplus to unpinned to garbage. Reading in that order misses none.
	s.Unmeasured = max(p.reconciler.SurplusFor(), p.keeper.Unmeasured())
	garbage := p.keeper.Garbage()
	repo, err := p.connector.RepoStat(ctx)
	if err != nil {
		return s // reports no room
	}
	s.Size = max(1, repo.StorageMax)
	s.Used = repo.RepoSize - min(repo.RepoSize, garbage)
	s.Room = repo.StorageMax - min(s.Used, repo.StorageMax)
	return s
}

func (p *Peer) tags() map[string]string {
	if len(p.opts.Tags) == 0 {
		return map[string]string{"group": "default"} // as in IPFS Cluster
	}
	return p.opts.Tags
}

// sharesStorage reports whether the default is a fixed number of copies, and not one on every peer.
func (p *Peer) sharesStorage(ctx context.Context) bool {
	copies, err := p.DefaultCopies(ctx)
	return err == nil && copies > 0
}
