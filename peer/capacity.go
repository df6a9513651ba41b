package peer

import (
	"context"

	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/topology"
)

// capacity returns the part of this peer's hello that decides how many pins it gets.
func (p *Peer) capacity(ctx context.Context) members.Capacity {
	s := members.Capacity{Queue: p.reconciler.Queued(), HasStuckPins: p.reconciler.HasStuckPins(),
		Fetching: p.isFetching(p.ID()), Tags: p.tags(), Edge: p.opts.Edge,
		Place: topology.PlaceOf(p.localPins.PlaceFails())}
	// A block that this peer gives up is first pinned until its new holders confirm (SurplusAge), then
	// unpinned but not yet counted as garbage (UnmeasuredAge), and finally counted (Garbage). Call the
	// three methods in that order, so that a block that advances meanwhile is not missed.
	s.MeasurementAge = max(p.reconciler.SurplusAge(), p.maintainer.UnmeasuredAge())
	garbage := p.maintainer.Garbage()
	repo, err := p.connector.Usage(ctx)
	if err != nil {
		// Without the repository's size, this peer reports that it has no free space.
		return s
	}
	s.Size = max(1, repo.StorageMax)
	s.Used = repo.RepoSize - min(repo.RepoSize, garbage)
	s.FreeSpace = repo.Room(garbage)
	return s
}

func (p *Peer) tags() map[string]string {
	if len(p.opts.Tags) == 0 {
		// Use the same default tag as IPFS Cluster.
		return map[string]string{"group": "default"}
	}
	return p.opts.Tags
}

// sharesStorage reports whether pins get a fixed number of copies by default, instead of a copy on
// every peer.
func (p *Peer) sharesStorage(ctx context.Context) bool {
	copies, err := p.DefaultCopies(ctx)
	return err == nil && copies > 0
}
