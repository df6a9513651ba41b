package pinservice

import (
	"context"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file chooses the records that a list reads.
//
// Promise: a list without a filter by name or metadata reads one page of the caller's finished
// requests, however many there are. A filter by status also checks the caller's unfinished
// requests, because only their holders know it.

// requestIndex is the request index of the local state; pinset.Store documents it.
type requestIndex interface {
	HasRequestIndex(context.Context) (bool, error)
	Requests(ctx context.Context, g pinset.RequestGroup, from, to string,
		limit int) ([]pinset.Value, error)
	CountRequests(ctx context.Context, g pinset.RequestGroup, from, to string) (int, error)
}

// search adds all matches.
func (l *listing) search(ctx context.Context) error {
	indexed, err := l.index.HasRequestIndex(ctx)
	switch who := authz.OwnerOf(ctx); {
	case err != nil:
		return err
	case !indexed || len(l.q.cids) > 0:
		return l.eachRecord(ctx, l.q, l.addMatches(ctx, l.q.statuses))
	case l.q.exactName != "":
		return l.readGroup(ctx, pinset.RequestsNamed(l.q.exactName), l.q.statuses)
	case !who.Confined:
		return l.searchHalves(ctx, pinset.AllRequests, true)
	default:
		if err := l.searchHalves(ctx, pinset.RequestsOf(who.Name), true); err != nil {
			return err
		}
		return l.searchHalves(ctx, pinset.UnownedRequests, false)
	}
}

// searchHalves adds the matches in both halves of a group. visible means that the caller may see
// all of its requests.
func (l *listing) searchHalves(ctx context.Context, g pinset.RequestGroup, visible bool) error {
	search := func(half pinset.RequestGroup, wanted statusSet) error {
		if visible && wanted == allStatuses && l.q.name == nil && len(l.q.meta) == 0 {
			return l.countGroup(ctx, half)
		}
		return l.readGroup(ctx, half, wanted)
	}
	if l.q.statuses.has(statusPinned) { // all finished requests have this status
		if err := search(g.Finished(), allStatuses); err != nil {
			return err
		}
	}
	return search(g.Unfinished(), l.q.statuses)
}

// countGroup adds all requests of a group in the query's time range, and reads only the newest.
func (l *listing) countGroup(ctx context.Context, g pinset.RequestGroup) error {
	from, to := l.q.keys()
	count, err := l.index.CountRequests(ctx, g, from, to)
	if err != nil {
		return err
	}
	values, err := l.index.Requests(ctx, g, from, to, l.q.limit+1)
	if err != nil {
		return err
	}
	return decoded(func(newest []record) error {
		l.add(count, newest)
		return nil
	})(values)
}

// readGroup reads all requests of a group in the query's time range, and adds the matches.
func (l *listing) readGroup(ctx context.Context, g pinset.RequestGroup, wanted statusSet) error {
	read := func(ctx context.Context, from, to string, limit int) ([]pinset.Value, error) {
		return l.index.Requests(ctx, g, from, to, limit)
	}
	from, to := l.q.keys()
	return eachValue(ctx, read, from, to, decoded(l.addMatches(ctx, wanted)))
}
