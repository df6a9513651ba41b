package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
)

const (
	// pageSize is how many pins a page lists.
	pageSize = 50
	// maxScanned is the number of pins after which the search for one page stops. The page may then
	// have fewer than pageSize pins, and the next one continues the search.
	maxScanned = 4000
	// maxSorted is how many matches a search collects and sorts.
	maxSorted = 5000
	// scanTimeout is how long a search may scan the pinset.
	scanTimeout = 3 * time.Second
	// maxScannable is how many pins a search can scan in that time. Larger pinsets are scanned newest
	// first, which is slower.
	maxScannable = 300_000
	// statusTimeout is how long a page waits for the peers to report the state of its pins.
	statusTimeout = 1500 * time.Millisecond
)

// pinRow is a pin in the list.
type pinRow struct {
	row
	Pin   api.Pin
	State pinState
	Owner string
}

// pinList is one page of the list.
type pinList struct {
	Rows           []*pinRow
	Earlier, Later string // URLs of the adjacent pages, or empty
	Found          int    // matches on all pages; 0: unknown
	Notes          []string
}

// listPins returns a page of a search. If there are too many matches to sort, it falls back to the
// order of an index where possible.
func (c *call) listPins(s pinSearch) (pinList, error) {
	q, filter, err := s.query()
	if err != nil {
		return pinList{}, err
	}
	if from, err := strconv.Atoi(cmp.Or(s.After, "0")); s.needsSort() && s.Before == "" &&
		err == nil && from >= 0 {
		l, complete, err := c.sortedPage(s, q, from)
		if err != nil || complete || s.Text != "" || s.Sort == bySize {
			return l, err
		}
	}
	return c.indexedPage(s, q, filter)
}

// indexedPage returns a page of a search in the order of an index.
func (c *call) indexedPage(s pinSearch, q pins.Query, filter pinFilter) (l pinList, err error) {
	if len(q.Meta) == 0 && q.NamePrefix == "" && filter.unfinished == 0 {
		q.ByName = s.Sort == byName
		q.ByDate = s.Sort != byName
	}
	backward := s.Before != ""
	q.Backward = backward != q.ByDate // the index by date has the oldest pins first
	q.After = cmp.Or(s.Before, s.After)
	q.Limit = pageSize
	q.Stop = func(scanned int) bool { return scanned >= maxScanned }
	from := c.source(filter.unfinished, &q, &l.Notes)
	span, err := pins.EachMatch(c.ctx, from, q, func(ctx context.Context,
		pins []api.Pin) ([]*pinRow, error) {
		listed, err := c.withStates(ctx, pins)
		if err != nil {
			return nil, err
		}
		for i, p := range listed {
			if filter.Value == storedFilter && !p.State.settled {
				listed[i] = nil
			}
		}
		return listed, nil
	}, func(p pinRow) error {
		l.Rows = append(l.Rows, &p)
		return nil
	})
	if backward {
		slices.Reverse(l.Rows)
		span.First, span.Next = span.Next, span.First
	}
	if q.After != "" && span.First != "" {
		l.Earlier = s.at("", span.First)
	}
	if span.Next != "" {
		l.Later = s.at(span.Next, "")
	}
	return l, err
}

// sortedPage collects and sorts the matches of a search, and returns the page at an offset.
// complete is false if the search has reached a limit.
func (c *call) sortedPage(s pinSearch, q pins.Query,
	from int) (l pinList, complete bool, err error) {
	q.ByDate = c.cluster.Pins > maxScannable || !s.Searches()
	q.Backward = q.ByDate
	q.Limit = maxSorted
	q.Stop = stopAfter(scanTimeout)
	found, span, err := pins.CollectMatches(c.ctx, c.listed(), q)
	if err != nil {
		return l, false, err
	}
	if span.Next != "" {
		l.Notes = append(l.Notes, fmt.Sprintf("There are too many pins to search all of them. These "+
			"results are from %s pins. Search for a longer part of the name, or in a project.",
			count(uint64(span.Scanned))))
	}
	c.sortPins(c.ctx, found, s.Sort)
	l.Found = len(found)
	from = min(from, len(found))
	if from > pageSize {
		l.Earlier = s.at(strconv.Itoa(from-pageSize), "")
	} else if from > 0 {
		l.Earlier = s.at("", "")
	}
	if from+pageSize < len(found) {
		l.Later = s.at(strconv.Itoa(from+pageSize), "")
	}
	l.Rows, err = c.withStates(c.ctx, found[from:min(from+pageSize, len(found))])
	return l, span.Next == "", err
}

// stopAfter ends a search after some time.
func stopAfter(timeout time.Duration) func(int) bool {
	end := time.Now().Add(timeout)
	return func(int) bool { return time.Now().After(end) }
}

// sortPins sorts pins in one of the orders of pinSorts.
func (c *Console) sortPins(ctx context.Context, pins []api.Pin, sort string) {
	order := func(a, b api.Pin) int { return b.Timestamp.Compare(a.Timestamp) }
	switch sort {
	case byName:
		order = func(a, b api.Pin) int {
			return cmp.Or(cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)),
				cmp.Compare(a.Name, b.Name))
		}
	case bySize:
		about := c.o.Contents(ctx, cidsOf(pins))
		order = func(a, b api.Pin) int { return cmp.Compare(about[b.Cid].Bytes, about[a.Cid].Bytes) }
	}
	slices.SortFunc(pins, func(a, b api.Pin) int {
		return cmp.Or(order(a, b), strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()))
	})
}

func cidsOf(pins []api.Pin) []api.Cid {
	cids := make([]api.Cid, len(pins))
	for i, p := range pins {
		cids[i] = p.Cid
	}
	return cids
}

// withStates adds the states of pins. Slow peers count as unreachable.
func (c *Console) withStates(ctx context.Context, pins []api.Pin) ([]*pinRow, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	found, err := c.o.Pins.StatusOf(ctx, pins, api.TrackerStatusUndefined)
	if err != nil {
		return nil, err
	}
	listed := make([]*pinRow, len(found))
	for i, status := range found {
		listed[i] = &pinRow{Pin: pins[i], State: pinStateOf(status.Summary())}
	}
	return listed, nil
}

// source returns the source of the pins for a filter, and adapts the query to it.
func (c *call) source(filter api.TrackerStatus, q *pins.Query,
	notes *[]string) pins.Scanner {
	if filter == 0 {
		return c.listed()
	}
	q.Cursor = func(pin api.Pin) string { return pin.Cid.String() }
	return unfinishedPins{c.Console, filter, notes}
}

// unfinishedPins is the source of the pins that some peer has not finished. Its cursors are CIDs.
type unfinishedPins struct {
	*Console
	filter api.TrackerStatus
	notes  *[]string // receives warnings if the last scan was incomplete
}

// ScanPins implements pins.Scanner.
func (s unfinishedPins) ScanPins(ctx context.Context, q pinset.Query,
	f func(api.Pin) error) (next string, err error) {
	from, err := api.DecodeCid(q.After)
	if err != nil && q.After != "" {
		return "", badRequest("%q is not a position in the list", q.After)
	}
	list, err := s.o.Unfinished(ctx,
		PendingQuery{Filter: s.filter, From: from, Backward: q.Backward, Limit: q.Limit})
	if err != nil {
		return "", err
	}
	for _, c := range list.Cids {
		pin, _, err := s.o.Pins.PinRevision(ctx, c)
		if err == nil {
			err = f(pin)
		}
		if err != nil && !errors.Is(err, clusterstate.ErrNotFound) { // not found: just removed
			return "", err
		}
		ctx = consensus.WithStale(ctx) // the first read has brought this peer up to date
	}
	if list.More {
		next = list.Cids[len(list.Cids)-1].String()
	}
	*s.notes = nil
	for _, name := range list.Away {
		*s.notes = append(*s.notes, name+" does not answer, so its unfinished pins are missing here.")
	}
	if list.Scanning {
		*s.notes = append(*s.notes, "Some peers are still checking their pins, so this list may grow.")
	}
	return next, nil
}
