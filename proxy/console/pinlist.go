package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/unfinished"
)

const (
	// pageSize is how many pins a page lists.
	pageSize = 50
	// scanChunk is how many pins a selective search reads at a time.
	scanChunk = 512
	// maxScanned is how many pins a search reads for one page. Then the page may have fewer than
	// pageSize pins, and the next one continues the search.
	maxScanned = 4096
	// statusTimeout is how long a page waits for the peers to report the state of its pins.
	statusTimeout = 1500 * time.Millisecond
)

// listedPin is a pin with its state.
type listedPin struct {
	api.Pin
	State pinState
}

// pinList is one page of the list.
type pinList struct {
	pins           []listedPin
	earlier, later string // URLs of the pages beside it, or empty
	behind         bool   // this is not the first page
	found          int    // matches on all pages; 0: unknown
	notes          []string
}

// pinSource reads pins in a fixed order, forward or backward from a cursor.
type pinSource interface {
	// read returns up to limit pins. next is the cursor behind them, or empty at the end.
	read(ctx context.Context, from string, backward bool, limit int) (pins []api.Pin,
		next string, err error)
	cursor(api.Pin) string
	notes() []string
}

// scan describes how an index finds the pins of a search.
type scan struct {
	source pinSource
	wants  func(listedPin) bool
	few    bool // only few of the pins may match
}

// listPins returns a page of a search. If the search finds too many pins to sort, they have the
// order of an index, where possible.
func (c *Console) listPins(ctx context.Context, s pinSearch) (pinList, error) {
	if _, err := strconv.Atoi(cmp.Or(s.After, "0")); s.needsSort() && s.Before == "" && err == nil {
		l, complete, err := c.sortedPage(ctx, s)
		if err != nil || complete || s.Text != "" || s.Sort == bySize {
			return l, err
		}
	}
	return c.indexedPage(ctx, s)
}

// indexedPage returns a page of a search in the order of an index.
func (c *Console) indexedPage(ctx context.Context, s pinSearch) (pinList, error) {
	scan, err := c.scanFor(s)
	if err != nil {
		return pinList{}, err
	}
	chunk := pageSize + 1 // one more shows whether there is another page
	if scan.few {
		chunk = scanChunk
	}
	from, backward := s.After, s.Before != ""
	if backward {
		from = s.Before
	}
	var l pinList
	first, last := "", "" // cursors around the pins read
	for scanned := 0; len(l.pins) <= pageSize; {
		pins, next, err := scan.source.read(ctx, from, backward, chunk)
		if err != nil {
			return l, err
		}
		if first == "" && len(pins) > 0 {
			first = scan.source.cursor(pins[0])
		}
		found, err := c.withStates(ctx, slices.DeleteFunc(pins, func(p api.Pin) bool {
			return !s.matches(p)
		}))
		if err != nil {
			return l, err
		}
		l.pins = append(l.pins, slices.DeleteFunc(found, func(p listedPin) bool {
			return !scan.wants(p)
		})...)
		scanned += chunk
		if from, last = next, next; next == "" || scanned >= maxScanned {
			break
		}
	}
	if len(l.pins) > pageSize {
		l.pins = l.pins[:pageSize]
		last = scan.source.cursor(l.pins[pageSize-1].Pin)
	}
	l.notes = scan.source.notes()
	l.behind = s.After != "" || backward
	if backward {
		slices.Reverse(l.pins)
		first, last = last, first
	}
	if l.behind && first != "" {
		l.earlier = s.at("", first)
	}
	if last != "" {
		l.later = s.at(last, "")
	}
	return l, nil
}

// scanFor chooses the index for a search.
func (c *Console) scanFor(s pinSearch) (scan, error) {
	filter, err := s.filter()
	if err != nil {
		return scan{}, err
	}
	key, value, err := s.meta()
	if err != nil {
		return scan{}, err
	}
	all := func(listedPin) bool { return true }
	if filter.unfinished != 0 {
		s.State = ""
		return scan{&unfinishedSource{c: c, filter: filter.unfinished}, all, s.Searches()}, nil
	}
	query := consensus.Query{MetaKey: key, MetaValue: value, NamePrefix: s.Name}
	switch {
	case s.Project != "":
		query = consensus.Query{MetaKey: projectKey, MetaValue: s.Project}
	case key != "":
		query.NamePrefix = ""
	case s.Name == "":
		query.ByName = s.Sort == byName
		query.ByDate = !query.ByName
	}
	if filter.Value == storedFilter {
		settled := func(p listedPin) bool { return p.State.settled }
		return scan{indexSource{c, query}, settled, true}, nil
	}
	return scan{indexSource{c, query}, all, s.Text != "" || key != "" && s.Name != ""}, nil
}

// withStates adds the states of pins. It does not wait for slow peers, and reports that they do not
// answer.
func (c *Console) withStates(ctx context.Context, pins []api.Pin) ([]listedPin, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	found, err := c.o.Pins.StatusOf(ctx, pins, api.TrackerStatusUndefined)
	if err != nil {
		return nil, err
	}
	listed := make([]listedPin, len(pins))
	for i, pin := range pins {
		listed[i] = listedPin{pin, pinStateOf(found[i].Summary())}
	}
	return listed, nil
}

// indexSource reads the pinset in the order of an index.
type indexSource struct {
	c     *Console
	query consensus.Query
}

func (s indexSource) read(ctx context.Context, from string, backward bool,
	limit int) (pins []api.Pin, next string, err error) {
	// The index by date has the oldest pins first, and the list the newest.
	s.query.After, s.query.Backward, s.query.Limit = from, backward != s.query.ByDate, limit
	next, err = s.c.o.Pins.ScanPins(ctx, s.query, func(pin api.Pin) error {
		pins = append(pins, pin)
		return nil
	})
	return pins, next, err
}

func (s indexSource) cursor(pin api.Pin) string { return s.query.Behind(pin) }

func (indexSource) notes() []string { return nil }

// unfinishedSource reads the pins that some peer has not finished. Its cursors are CIDs.
type unfinishedSource struct {
	c      *Console
	filter api.TrackerStatus
	last   unfinished.List
}

func (s *unfinishedSource) read(ctx context.Context, from string, backward bool,
	limit int) (pins []api.Pin, next string, err error) {
	q := unfinished.Query{Filter: s.filter, Backward: backward, Limit: limit}
	if from != "" {
		if q.From, err = api.DecodeCid(from); err != nil {
			return nil, "", badCursor(from)
		}
	}
	if s.last, err = s.c.o.Unfinished.List(ctx, q); err != nil {
		return nil, "", err
	}
	for i, c := range s.last.Cids {
		if i == 1 {
			ctx = consensus.WithStale(ctx) // the first read has brought this peer up to date
		}
		switch pin, _, err := s.c.o.Pins.PinRevision(ctx, c); {
		case errors.Is(err, clusterstate.ErrNotFound): // just removed
		case err != nil:
			return nil, "", err
		default:
			pins = append(pins, pin)
		}
	}
	if s.last.More {
		next = s.last.Cids[len(s.last.Cids)-1].String()
	}
	return pins, next, nil
}

func (s *unfinishedSource) cursor(pin api.Pin) string { return pin.Cid.String() }

func (s *unfinishedSource) notes() (notes []string) {
	for _, name := range s.last.Away {
		notes = append(notes, name+" does not answer, so its unfinished pins are missing here.")
	}
	if s.last.Scanning {
		notes = append(notes, "Some peers are still checking their pins, so this list may grow.")
	}
	return notes
}

// badCursor is the error for an invalid cursor in a URL.
func badCursor(cursor string) error {
	return badRequest("%q is not a position in the list", cursor)
}
