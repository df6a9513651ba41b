package pins

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file selects pins page by page, for the lists of the REST API and the console.
//
// Promise: a cursor stays valid while the pinset changes, and memory does not grow with the size of
// the pinset. Not promised: a consistent snapshot, because pins are read in several chunks.

// maxChunk is the largest number of pins in one scan.
const maxChunk = 1000

// Scanner lists pins in the order of an index, such as by CID, name or date.
type Scanner interface {
	// ScanPins calls f with the pins of a query. next is the cursor after them, or empty at the end.
	// It sees all changes that were acknowledged before the call.
	ScanPins(ctx context.Context, q pinset.Query, f func(clusterapi.Pin) error) (next string,
		err error)
}

// Query selects the pins that meet all its conditions. The first of these fields that is set
// decides the order: Meta (by the value of its lowest key), Name, NamePrefix (by name), ByName or
// ByDate. The default order is by CID.
type Query struct {
	Name           string // the whole name; empty: any
	NamePrefix     string
	Meta           map[string]string         // required metadata; an empty value matches any value
	Keep           func(clusterapi.Pin) bool // an optional filter that a pin must also pass
	ByName, ByDate bool                      // ByName omits pins without a name
	Backward       bool
	After          string // the cursor to continue from; valid with or without Backward
	Limit          int    // the maximum number of results; 0: no limit
	// Stop ends a search early, given the number of scanned pins. It may be nil.
	Stop func(scanned int) bool
	// Cursor returns the cursor after a pin. It is set only for a Scanner other than the pinset.
	Cursor func(clusterapi.Pin) string
}

// Span describes the part of the index that EachMatch has read.
type Span struct {
	First   string // cursor of the first scanned pin; empty if no pin was scanned
	Next    string // cursor for the next page; empty after the last page
	Scanned int
}

// index returns the query for the pinset's index, which can check only one of the conditions.
func (q Query) index() pinset.Query {
	index := pinset.Query{ByName: q.ByName, ByDate: q.ByDate, Backward: q.Backward, After: q.After}
	if len(q.Meta) == 0 {
		index.NamePrefix = cmp.Or(q.Name, q.NamePrefix)
		return index
	}
	// Choose the lowest metadata key, so that every page uses the same index.
	index.MetaKey = slices.Min(slices.Collect(maps.Keys(q.Meta)))
	index.MetaValue = q.Meta[index.MetaKey]
	return index
}

func (q Query) matches(pin clusterapi.Pin) bool {
	if q.Name != "" && pin.Name != q.Name {
		return false
	}
	for key, want := range q.Meta {
		if value, ok := pin.Metadata[key]; !ok || want != "" && value != want {
			return false
		}
	}
	return strings.HasPrefix(pin.Name, q.NamePrefix) && (q.Keep == nil || q.Keep(pin))
}

// EachMatch calls take with a result for each selected pin, and stops when take fails. convert gets
// a chunk of pins, and returns one result per pin; a nil result skips its pin. An invalid cursor is
// a consensus.ErrInvalid.
func EachMatch[T any](ctx context.Context, from Scanner, q Query,
	convert func(context.Context, []clusterapi.Pin) ([]*T, error), take func(T) error) (s Span,
	err error) {
	index, taken, last := q.index(), 0, clusterapi.Pin{}
	if q.Cursor == nil {
		q.Cursor = index.CursorAfter
	}
	index.Limit = maxChunk
	if q.Limit > 0 {
		index.Limit = min(q.Limit+1, maxChunk) // one extra pin shows whether more results follow
	}
	for {
		var chunk []clusterapi.Pin
		s.Next, err = from.ScanPins(ctx, index, func(pin clusterapi.Pin) error {
			s.Scanned++
			if s.Scanned == 1 {
				s.First = q.Cursor(pin)
			}
			if q.matches(pin) {
				chunk = append(chunk, pin)
			}
			return nil
		})
		if err != nil {
			return s, err
		}
		results, err := convert(ctx, chunk)
		if err != nil {
			return s, err
		}
		for i, result := range results {
			if result == nil {
				continue
			}
			if q.Limit > 0 && taken == q.Limit {
				s.Next = q.Cursor(last)
				return s, nil
			}
			if err := take(*result); err != nil {
				return s, err
			}
			taken, last = taken+1, chunk[i]
		}
		// When Limit is reached, finding out whether another match follows could take long. Keep
		// scanning for that match only if Stop bounds the search.
		full := q.Limit > 0 && taken == q.Limit
		if s.Next == "" || q.Stop == nil && full || q.Stop != nil && q.Stop(s.Scanned) {
			return s, nil
		}
		index.After, index.Limit = s.Next, min(4*index.Limit, maxChunk)
		ctx = consensus.WithStale(ctx) // the first scan has brought this peer up to date
	}
}

// CollectMatches returns the selected pins.
func CollectMatches(ctx context.Context, from Scanner,
	q Query) (found []clusterapi.Pin, s Span, err error) {
	s, err = EachMatch(ctx, from, q, Unchanged, func(pin clusterapi.Pin) error {
		found = append(found, pin)
		return nil
	})
	return found, s, err
}

// Unchanged is the conversion for EachMatch that keeps all pins as they are.
func Unchanged(_ context.Context, pins []clusterapi.Pin) ([]*clusterapi.Pin, error) {
	same := make([]*clusterapi.Pin, len(pins))
	for i := range pins {
		same[i] = &pins[i]
	}
	return same, nil
}
