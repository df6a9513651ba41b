package pinservice

import (
	"context"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file chooses the records that a list reads.
//
// Promise: a list without a filter by name reads one page of the caller's finished requests,
// however many there are. A filter by metadata counts the index keys of its matches. A filter by
// status also checks the caller's unfinished requests, because only their holders know it.

// requestIndex is the request index of the local state; pinset.Store documents it.
type requestIndex interface {
	HasRequestIndex(context.Context) (bool, error)
	HasMetadataIndex(context.Context) (bool, error)
	Requests(ctx context.Context, groups []pinset.RequestGroup, from, to string,
		limit int) ([]pinset.Value, error)
	CountRequests(ctx context.Context, groups []pinset.RequestGroup, from, to string) (int, error)
}

// search adds all matches.
func (l *listing) search(ctx context.Context) error {
	indexed, err := l.index.HasRequestIndex(ctx)
	if err == nil && indexed && len(l.q.meta) > 0 {
		indexed, err = l.index.HasMetadataIndex(ctx)
	}
	switch who := authz.OwnerOf(ctx); {
	case err != nil:
		return err
	case !indexed || len(l.q.cids) > 0:
		return l.eachRecord(ctx, l.q, l.addMatches(ctx, l.q.statuses))
	case l.q.exactName != "" && len(l.q.meta) == 0:
		return l.readGroups(ctx, l.q.groupsWithin(pinset.AllRequests), l.q.statuses)
	case !who.Confined:
		return l.searchGroup(ctx, pinset.AllRequests, true)
	default:
		if err := l.searchGroup(ctx, pinset.RequestsOf(who.Name), true); err != nil {
			return err
		}
		return l.searchGroup(ctx, pinset.UnownedRequests, false)
	}
}

// groupsWithin returns the groups of the filters by metadata and by exact name. A match in g is in
// all of them.
func (pq *query) groupsWithin(g pinset.RequestGroup) (groups []pinset.RequestGroup) {
	for key, value := range pq.meta {
		groups = append(groups, g.WithMetadata(key, value))
	}
	if pq.exactName != "" {
		groups = append(groups, pinset.RequestsNamed(pq.exactName))
	}
	return groups
}

// searchGroup adds the matches in a group. visible means that the caller may see all of its
// requests.
func (l *listing) searchGroup(ctx context.Context, g pinset.RequestGroup, visible bool) error {
	search := func(wanted statusSet, half ...pinset.RequestGroup) error {
		groups := append(l.q.groupsWithin(g), half...)
		if visible && wanted == allStatuses && l.q.name == nil {
			return l.countGroups(ctx, groups)
		}
		return l.readGroups(ctx, groups, wanted)
	}
	if len(l.q.meta) > 0 && l.q.statuses == allStatuses { // the groups by metadata span both halves
		return search(allStatuses)
	}
	if l.q.statuses.has(statusPinned) { // all finished requests have this status
		if err := search(allStatuses, g.Finished()); err != nil {
			return err
		}
	}
	return search(l.q.statuses, g.Unfinished())
}

// countGroups adds the requests of the query's time range that are in all groups. It reads only the
// newest.
func (l *listing) countGroups(ctx context.Context, groups []pinset.RequestGroup) error {
	from, to := l.q.keys()
	count, err := l.index.CountRequests(ctx, groups, from, to)
	if err != nil {
		return err
	}
	values, err := l.index.Requests(ctx, groups, from, to, l.q.limit+1)
	if err != nil {
		return err
	}
	return decoded(func(newest []record) error {
		l.add(count, newest)
		return nil
	})(values)
}

// readGroups reads the requests of the query's time range that are in all groups, and adds the
// matches.
func (l *listing) readGroups(ctx context.Context, groups []pinset.RequestGroup,
	wanted statusSet) error {
	read := func(ctx context.Context, from, to string, limit int) ([]pinset.Value, error) {
		return l.index.Requests(ctx, groups, from, to, limit)
	}
	from, to := l.q.keys()
	return eachValue(ctx, read, from, to, decoded(l.addMatches(ctx, wanted)))
}
