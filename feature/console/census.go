package console

import (
	"cmp"
	"encoding/base64"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

const (
	// censusSlice is how long one request works on a census. The next request continues it.
	censusSlice = 400 * time.Millisecond
	// censusCached is how long a census is used, as a multiple of the time that it took.
	censusCached = 20
	// minRun is the length from which a run of objects is remembered.
	minRun = 64
)

// census finds the objects of buckets in an index of the pinset, which has no index without them.
// With its result, a page of the list costs the same among a million objects as among none.
//
// New pins lie outside the runs by date, so they appear at once. A pin that gets a place inside a
// run, by its name or by an earlier date, appears with the next census.
type census struct {
	mu    sync.Mutex // held during a slice
	last  tally      // of the last complete census
	until time.Time  // when the next one begins

	next  tally // in progress
	after string
	open  run // the objects since the last other pin
	spent time.Duration
}

// tally is the result of a census.
type tally struct {
	hasObjects bool
	others     uint64 // pins that are no objects; 0 until the first census is complete
	runs       []run  // from the end of the index to its beginning
}

// run is a part of an index that has only objects, between two keys.
type run struct {
	low, high string
	length    int
}

// keyOf returns the position of a pin in an index. Unlike cursors, keys sort like the index.
func keyOf(index pinset.Query, p api.Pin) string {
	key, _ := base64.RawURLEncoding.DecodeString(index.CursorAfter(p)) // a cursor is always valid
	return string(key)
}

// endOfRun returns the cursor after the run that a scan has reached with p.
func (t tally) endOfRun(q pinset.Query, p api.Pin) (cursor string, ok bool) {
	if len(t.runs) == 0 {
		return "", false
	}
	key := keyOf(q, p)
	i, _ := slices.BinarySearchFunc(t.runs, key, func(r run, key string) int {
		return cmp.Compare(key, r.low)
	})
	if i == len(t.runs) || key > t.runs[i].high {
		return "", false
	}
	end := t.runs[i].high
	if q.Backward {
		end = t.runs[i].low
	}
	return base64.RawURLEncoding.EncodeToString([]byte(end)), true
}

// tallyOf returns what is known about the objects in an index. It works on the census once for each
// request. After a failed read the list is only slower, and the next request tries again.
func (c *call) tallyOf(s *census, index pinset.Query) tally {
	t, ok := c.counted[s]
	if ok {
		return t
	}
	if c.hasObjects() {
		t = s.advance(c, index)
		t.hasObjects = true
	}
	if c.counted == nil {
		c.counted = make(map[*census]tally)
	}
	c.counted[s] = t
	return t
}

// hasObjects reports whether any pin is named like an object.
func (c *call) hasObjects() (found bool) {
	for _, prefix := range []string{objectPin, consensus.PrivatePin + objectPin} {
		_, err := c.o.Pins.ScanPins(c.ctx, pinset.Query{NamePrefix: prefix, Limit: 1},
			func(api.Pin) error { found = true; return nil })
		found = found || err != nil
	}
	return found
}

// advance continues the census if one is due, and returns the best result so far.
func (s *census) advance(c *call, index pinset.Query) tally {
	const chunk = 1000
	s.mu.Lock()
	defer s.mu.Unlock()
	index.Backward, index.Limit = true, chunk
	for begin := time.Now(); time.Now().After(s.until) && time.Since(begin) < censusSlice; {
		index.After = s.after
		scanning := time.Now()
		next, err := c.o.Pins.ScanPins(consensus.WithStale(c.ctx), index, func(p api.Pin) error {
			isObject := c.isObject(p)
			if err := c.ctx.Err(); err != nil { // the claims are unknown
				return err
			}
			s.count(keyOf(index, p), isObject)
			s.after = index.CursorAfter(p)
			return nil
		})
		s.spent += time.Since(scanning)
		if err != nil {
			break
		}
		if next == "" {
			s.finish()
			break
		}
	}
	if s.until.IsZero() {
		return tally{runs: s.withOpenRun()}
	}
	return s.last
}

// count adds the pin before those that are counted.
func (s *census) count(key string, isObject bool) {
	if isObject {
		s.open = run{low: key, high: cmp.Or(s.open.high, key), length: s.open.length + 1}
		return
	}
	s.next.others++
	if s.open.length >= minRun {
		s.next.runs = append(s.next.runs, s.open)
	}
	s.open = run{}
}

// withOpenRun returns the runs of the census in progress. Earlier results stay unchanged.
func (s *census) withOpenRun() []run {
	if s.open.length < minRun {
		return s.next.runs
	}
	return append(slices.Clip(s.next.runs), s.open)
}

func (s *census) finish() {
	s.last = tally{others: s.next.others, runs: s.withOpenRun()}
	s.until = time.Now().Add(censusCached * s.spent)
	s.next, s.after, s.open, s.spent = tally{}, "", run{}, 0
}
