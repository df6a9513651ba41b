package overview

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// candidateQuery asks a member for the pins whose status may match a filter, as of a log index.
type candidateQuery struct {
	Index  uint64 `json:"index,string"`
	Filter int    `json:"filter,string"`
}

// candidateList is the reply to a candidateQuery. If Known is false, any pin may match.
type candidateList struct {
	Known bool     `json:"known"`
	Cids  [][]byte `json:"cids,omitempty"`
}

func serveCandidates(pins Pins) func(context.Context, candidateQuery) (candidateList, error) {
	return func(ctx context.Context, q candidateQuery) (candidateList, error) {
		cids, known, err := pins.CandidatesAt(ctx, q.Index, clusterapi.TrackerStatus(q.Filter))
		if err != nil {
			return candidateList{}, err
		}
		list := candidateList{Known: known}
		for _, c := range cids {
			list.Cids = append(list.Cids, c.Bytes())
		}
		return list, nil
	}
}

// Candidates lists the pins whose status on some holder may match filter as of a log index, sorted
// by their bytes. They are unknown if filter matches finished pins, or if a storing member is down,
// sick or scanning.
func (c *Collector) Candidates(ctx context.Context, index uint64,
	filter clusterapi.TrackerStatus) (_ []clusterapi.Cid, known bool) {
	if reconcile.MatchesSettled(filter) {
		return nil, false
	}
	cluster, err := c.self.Cluster(ctx)
	if err != nil {
		return nil, false
	}
	stores := slices.DeleteFunc(statesOf(cluster, isHealthy),
		func(s memberState) bool { return s.edge })
	return c.counter.backlogs.allCandidates(ctx, stores, candidateQuery{index, int(filter)})
}

// allCandidates merges the candidates of members.
func (b backlogClient) allCandidates(ctx context.Context, members []memberState,
	q candidateQuery) (cids []clusterapi.Cid, known bool) {
	fetch := func(s memberState) candidateList { return b.fetchCandidates(ctx, s, q) }
	for _, list := range syncs.Parallel(members, fetch) {
		if !list.Known {
			return nil, false
		}
		for _, raw := range list.Cids {
			c, err := clusterapi.CastCid(raw)
			if err != nil {
				return nil, false
			}
			cids = append(cids, c)
		}
	}
	return reconcile.SortedSet(cids), true
}

// fetchCandidates requests a member's candidates. They are unknown if the request fails.
func (b backlogClient) fetchCandidates(ctx context.Context, s memberState,
	q candidateQuery) candidateList {
	if !s.reachable {
		return candidateList{}
	}
	list, err := b.candidates.Call(ctx, s.id, q)
	if err != nil {
		return candidateList{}
	}
	return list
}
