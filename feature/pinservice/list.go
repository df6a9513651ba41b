package pinservice

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// listPage is the number of records in one read.
const listPage = 1024

// PinResults holds the newest matching requests and the total number of matches.
type PinResults struct {
	Count   int         `json:"count"`
	Results []PinStatus `json:"results"`
}

// list returns the newest requests that match a query, and counts them all.
func (s *Service) list(ctx context.Context, q query) (found PinResults, _ error) {
	ctx, tracker, err := s.newTracker(ctx)
	if err != nil {
		return found, err
	}
	err = s.state.InReadSnapshot(ctx, func(ctx context.Context) (err error) {
		l := listing{tracker: tracker, q: q}
		if err := l.search(ctx); err != nil {
			return err
		}
		if s.allPins {
			if err := l.searchPlain(ctx); err != nil {
				return err
			}
		}
		found.Count = l.count
		found.Results, err = l.results(ctx)
		return err
	})
	return found, err
}

// listing is one list in progress.
type listing struct {
	*tracker
	q      query
	count  int
	newest []record // the matches for the page, and one more for truncatePage
}

// add counts matches, and keeps the newest.
func (l *listing) add(count int, matches []record) {
	l.count += count
	l.newest = append(l.newest, matches...)
	slices.SortFunc(l.newest, func(a, b record) int { return b.created().Compare(a.created()) })
	l.newest = l.newest[:min(len(l.newest), l.q.limit+1)]
	l.keepOnly(l.newest)
}

// addMatches returns a function that adds those records of a page that match the query, and have
// one of the wanted statuses.
func (l *listing) addMatches(ctx context.Context, wanted statusSet) func([]record) error {
	return func(page []record) error {
		found, err := l.filter(ctx, page)
		if err != nil {
			return err
		}
		return l.addWithStatus(ctx, found, wanted)
	}
}

// addWithStatus adds those records that have one of the wanted statuses.
func (l *listing) addWithStatus(ctx context.Context, page []record, wanted statusSet) (err error) {
	if wanted != allStatuses {
		page, err = l.withStatus(ctx, page, wanted)
	}
	l.add(len(page), page)
	return err
}

// filter returns the records that the caller may see, and whose name and metadata match.
func (l *listing) filter(ctx context.Context, page []record) ([]record, error) {
	var found []record
	who := authz.OwnerOf(ctx)
	for _, r := range page {
		if who.Confined { // the account is in the undecoded part
			whole, err := l.withAccount(ctx, r)
			if err != nil {
				return nil, err
			}
			if !whole.ownedBy(who) {
				continue
			}
		}
		matches, err := l.q.matches(r)
		if err != nil {
			return nil, err
		}
		if matches {
			found = append(found, r)
		}
	}
	return found, nil
}

// withStatus returns the records that have one of the wanted statuses.
func (t *tracker) withStatus(ctx context.Context, page []record,
	wanted statusSet) ([]record, error) {
	if err := t.load(ctx, page...); err != nil {
		return nil, err
	}
	if err := t.fetchOutcomes(ctx, page); err != nil {
		return nil, err
	}
	unwanted := func(r record) bool { return !wanted.has(t.outcome(r).status) }
	return slices.DeleteFunc(page, unwanted), nil
}

// results returns the page in the form of the API.
func (l *listing) results(ctx context.Context) (_ []PinStatus, err error) {
	page := truncatePage(l.newest, l.q.limit)
	for i, r := range page {
		if page[i], err = r.decodeRest(); err != nil {
			return nil, err
		}
	}
	if err := l.load(ctx, page...); err != nil {
		return nil, err
	}
	return l.pinStatuses(ctx, page)
}

// truncatePage truncates a list. Clients page by the time of the last request, and JavaScript times
// have only millisecond precision, so a page avoids splitting a millisecond if it can.
func truncatePage(newest []record, limit int) []record {
	if len(newest) <= limit {
		return newest
	}
	milli := func(r record) int64 { return r.created().Truncate(time.Millisecond).UnixMilli() }
	end := limit
	for end > 0 && milli(newest[end-1]) == milli(newest[limit]) {
		end--
	}
	return newest[:cmp.Or(end, limit)]
}

// eachRecord calls f with pages of the records that may match, newest first.
func (s *Service) eachRecord(ctx context.Context, q query, f func([]record) error) error {
	decode := decoded(f)
	from, to := q.keys()
	if len(q.cids) == 0 {
		return eachValue(ctx, s.state.ValuesBetween, from, to, decode)
	}
	var values []pinset.Value
	for _, c := range q.cids {
		prefix := indexKeys(c)
		first := prefix + from[len(recordSpace):]
		end := prefix + to[len(recordSpace):]
		err := eachValue(ctx, s.state.ValuesBetween, first, end, perItem(func(v pinset.Value) error {
			found, err := s.state.Values(ctx, recordSpace+v.Key[len(prefix):]) // none if just deleted
			if err != nil {
				return err
			}
			values = append(values, found...)
			return nil
		}))
		if err != nil {
			return err
		}
	}
	slices.SortFunc(values, func(a, b pinset.Value) int { return cmp.Compare(a.Key, b.Key) })
	return decode(values)
}

// decoded turns a function for a page of records into one for their stored values.
func decoded(f func([]record) error) func([]pinset.Value) error {
	return func(values []pinset.Value) (err error) {
		page := make([]record, len(values))
		for i, v := range values {
			page[i], err = decodeRecord(v)
			if err != nil {
				return err
			}
		}
		return f(page)
	}
}

// perItem turns a function for one item into one for a page.
func perItem[T any](f func(T) error) func([]T) error {
	return func(page []T) error {
		for _, item := range page {
			if err := f(item); err != nil {
				return err
			}
		}
		return nil
	}
}

// valueReader returns the first limit values of some set with from <= key < to.
type valueReader func(ctx context.Context, from, to string, limit int) ([]pinset.Value, error)

// eachValue calls f with pages of the values between two keys, in order.
func eachValue(ctx context.Context, read valueReader, from, to string,
	f func([]pinset.Value) error) error {
	for {
		values, err := read(ctx, from, to, listPage)
		if err != nil {
			return err
		}
		if err := f(values); err != nil || len(values) < listPage {
			return err
		}
		from = values[len(values)-1].Key + "\x00"
	}
}
