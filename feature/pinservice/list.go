package pinservice

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus"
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
func (s *Service) list(ctx context.Context, q query) (PinResults, error) {
	ctx, tracker, err := s.newTracker(ctx)
	if err != nil {
		return PinResults{}, err
	}
	if err := tracker.loadAll(ctx); err != nil {
		return PinResults{}, err
	}
	var newest []record // and one more, for truncatePage
	count := 0
	err = s.eachRecord(ctx, q, func(page []record) error {
		found, err := tracker.filter(ctx, q, page)
		if err != nil {
			return err
		}
		count += len(found)
		newest = append(newest, found[:min(len(found), q.limit+1-len(newest))]...)
		return nil
	})
	if err != nil {
		return PinResults{}, err
	}
	newest = truncatePage(newest, q.limit)
	for i, r := range newest {
		newest[i], err = r.decodeRest()
		if err != nil {
			return PinResults{}, err
		}
	}
	shown, err := tracker.pinStatuses(ctx, newest)
	if err != nil {
		return PinResults{}, err
	}
	return PinResults{Count: count, Results: shown}, nil
}

// filter returns the matching records of a page.
func (t *tracker) filter(ctx context.Context, q query, page []record) ([]record, error) {
	var found []record
	who := consensus.OwnerOf(ctx)
	for _, r := range page {
		if who.Confined { // the account is in the undecoded part
			whole, err := t.withAccount(ctx, r)
			if err != nil {
				return nil, err
			}
			if !whole.ownedBy(who) {
				continue
			}
		}
		matches, err := q.matches(r)
		if err != nil {
			return nil, err
		}
		if matches {
			found = append(found, r)
		}
	}
	if q.statuses == allStatuses {
		return found, nil
	}
	if err := t.fetchOutcomes(ctx, found); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(r record) bool {
		return !q.statuses.has(t.outcome(r).status)
	}), nil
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
	decode := func(values []pinset.Value) (err error) {
		page := make([]record, len(values))
		for i, v := range values {
			page[i], err = decodeRecord(v)
			if err != nil {
				return err
			}
		}
		return f(page)
	}
	from, to := q.keys()
	if len(q.cids) == 0 {
		return eachValue(ctx, s.state, from, to, decode)
	}
	var values []pinset.Value
	for _, c := range q.cids {
		prefix := indexKeys(c)
		first := prefix + from[len(recordSpace):]
		end := prefix + to[len(recordSpace):]
		err := eachValue(ctx, s.state, first, end, perItem(func(v pinset.Value) error {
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
	sameKey := func(a, b pinset.Value) bool { return a.Key == b.Key }
	return decode(slices.CompactFunc(values, sameKey))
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

// eachValue calls f with pages of the values between two keys, in order.
func eachValue(ctx context.Context, s *consensus.Consensus, from, to string,
	f func([]pinset.Value) error) error {
	for {
		values, err := s.ValuesBetween(ctx, from, to, listPage)
		if err != nil {
			return err
		}
		if err := f(values); err != nil || len(values) < listPage {
			return err
		}
		from = values[len(values)-1].Key + "\x00"
	}
}
