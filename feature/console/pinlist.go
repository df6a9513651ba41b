package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins"
)

const (
	// pageSize is how many pins a page lists.
	pageSize = 50
	// maxScanned is the maximum number of pins that are scanned to fill one page. If the page is not
	// full by then, the next page continues the scan.
	maxScanned = 4000
	// maxSorted is how many matches a search collects and sorts.
	maxSorted = 5000
	// scanTimeout is how long a search may scan the pinset.
	scanTimeout = 3 * time.Second
	// maxScannable is about how many pins a search can scan within scanTimeout. In a larger pinset, a
	// search uses the slower index by date, so that it covers at least the newest pins.
	maxScannable = 300_000
	// statusTimeout is how long a page waits for the peers to report the state of its pins.
	statusTimeout = 1500 * time.Millisecond
)

// pinRow is the row of a pin in the content list.
type pinRow struct {
	row
	Pin   clusterapi.Pin
	State pinState
	Owner string
}

// pinList is one page of the pins in the content list.
type pinList struct {
	Rows           []*pinRow
	Earlier, Later string // URLs of the adjacent pages, or empty
	Found          int    // the number of matches on all pages; 0 if unknown
	Notes          []string
}

// listPins returns a page of a search. If there are too many matches to sort, it falls back to the
// order of an index where possible.
func (pg *listPages) listPins(c *call, s pinSearch) (pinList, error) {
	q, filter, err := s.query()
	if err != nil {
		return pinList{}, err
	}
	if from, err := strconv.Atoi(cmp.Or(s.After, "0")); s.needsSort() && s.Before == "" &&
		err == nil && from >= 0 {
		l, complete, err := pg.sortedPage(c, s, q, from)
		if err != nil || complete || s.Text != "" || s.Sort == bySize {
			return l, err
		}
	}
	return pg.indexedPage(c, s, q, filter)
}

// indexedPage returns a page of a search in the order of an index.
func (pg *listPages) indexedPage(c *call, s pinSearch, q pins.Query,
	filter pinFilter) (l pinList, err error) {
	if len(q.Meta) == 0 && q.NamePrefix == "" && filter.unfinished == 0 {
		q.ByName = s.Sort == byName
		q.ByDate = s.Sort != byName
	}
	backward := s.Before != ""
	// The index by date has the oldest pins first, so listing the newest first scans it backward.
	q.Backward = backward != q.ByDate
	q.After = cmp.Or(s.Before, s.After)
	q.Limit = pageSize
	q.Stop = func(scanned int) bool { return scanned >= maxScanned }
	from := pg.finder.scannerFor(c, filter.unfinished, &q, &l.Notes)
	span, err := pins.EachMatch(c.ctx, from, q, func(ctx context.Context,
		pins []clusterapi.Pin) ([]*pinRow, error) {
		listed, err := pg.pins.withStates(ctx, pins)
		if err != nil {
			return nil, err
		}
		for i, p := range listed {
			if filter.Value == heldFilter && !p.State.settled {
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
		l.Earlier = s.pageURL("", span.First)
	}
	if span.Next != "" {
		l.Later = s.pageURL(span.Next, "")
	}
	return l, err
}

// sortedPage collects and sorts the matches of a search, and returns the page at an offset.
// complete is false if the search has reached a limit.
func (pg *listPages) sortedPage(c *call, s pinSearch, q pins.Query,
	from int) (l pinList, complete bool, err error) {
	q.ByDate = c.cluster.Pins > maxScannable && s.Mirror() == "" || !s.HasCriteria()
	q.Backward = q.ByDate
	q.Limit = maxSorted
	q.Stop = stopAfter(scanTimeout)
	found, span, err := pins.CollectMatches(c.ctx, pg.finder.listScanner(c), q)
	if err != nil {
		return l, false, err
	}
	if span.Next != "" {
		l.Notes = append(l.Notes, fmt.Sprintf("There are too many pins to search all of them. These "+
			"results are from %s pins. Search for a longer part of the name, or in a project.",
			count(uint64(span.Scanned))))
	}
	pg.sortPins(c.ctx, found, s.Sort)
	l.Found = len(found)
	from = min(from, len(found))
	if from > pageSize {
		l.Earlier = s.pageURL(strconv.Itoa(from-pageSize), "")
	} else if from > 0 {
		l.Earlier = s.pageURL("", "")
	}
	if from+pageSize < len(found) {
		l.Later = s.pageURL(strconv.Itoa(from+pageSize), "")
	}
	l.Rows, err = pg.pins.withStates(c.ctx, found[from:min(from+pageSize, len(found))])
	return l, span.Next == "", err
}

// stopAfter returns a function for pins.Query.Stop that ends a scan after the timeout.
func stopAfter(timeout time.Duration) func(int) bool {
	end := time.Now().Add(timeout)
	return func(int) bool { return time.Now().After(end) }
}

// sortPins sorts pins in one of the orders of pinSorts.
func (pg *listPages) sortPins(ctx context.Context, pins []clusterapi.Pin, sort string) {
	order := func(a, b clusterapi.Pin) int { return b.Timestamp.Compare(a.Timestamp) }
	switch sort {
	case byName:
		order = func(a, b clusterapi.Pin) int {
			return cmp.Or(cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)),
				cmp.Compare(a.Name, b.Name))
		}
	case bySize:
		about := pg.reader.contents(ctx, cidsOf(pins))
		order = func(a, b clusterapi.Pin) int {
			return cmp.Compare(about[b.Cid].Bytes, about[a.Cid].Bytes)
		}
	}
	slices.SortFunc(pins, func(a, b clusterapi.Pin) int {
		return cmp.Or(order(a, b), strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()))
	})
}

func cidsOf(pins []clusterapi.Pin) []clusterapi.Cid {
	cids := make([]clusterapi.Cid, len(pins))
	for i, p := range pins {
		cids[i] = p.Cid
	}
	return cids
}
