package console

import (
	"cmp"
	"encoding/base64"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
)

const (
	// objectScanBudget limits one request's work on an object scan. The next one continues it.
	objectScanBudget = 400 * time.Millisecond
	// objectScanCacheFactor is how long an object scan is cached, as a multiple of its duration.
	objectScanCacheFactor = 20
	// minObjectRun is the minimum number of consecutive objects that a scan records as a run.
	minObjectRun = 64
)

// objectScan records where the objects of buckets lie in one index of the pinset. The content list
// hides objects, and the pinset has no index without them. The list skips the recorded runs of
// objects, so a page costs the same with a million objects as with none. The scan treats the
// pieces of mirrors as objects.
//
// In the index by date, new pins follow all runs, so the list shows them at once. A pin that sorts
// into a run appears after the next scan.
type objectScan struct {
	mu      sync.Mutex       // held while a request continues the scan
	last    objectScanResult // the result of the last complete scan
	expires time.Time        // when the result of the last complete scan expires

	partial objectScanResult // the partial result of the scan in progress
	cursor  string
	openRun objectRun // the run of objects that the scan is currently in
	elapsed time.Duration
}

// objectScanResult has the runs of objects in an index, and the number of pins that are not
// objects.
type objectScanResult struct {
	hasObjects bool
	otherPins  uint64      // pins that are not objects; 0 until the first scan is complete
	runs       []objectRun // the runs of objects, in descending order of their keys
}

// objectRun is a range of keys in an index of the pinset that contains only objects.
type objectRun struct {
	low, high string
	length    int
}

// keyOf returns the key of a pin in an index, which is the pin's cursor decoded from base64. Unlike
// cursors, keys sort in the order of the index.
func keyOf(index pinset.Query, p clusterapi.Pin) string {
	// CursorAfter always returns valid base64.
	key, _ := base64.RawURLEncoding.DecodeString(index.CursorAfter(p))
	return string(key)
}

// endOfRun returns the cursor at which a scan continues after the run of objects that contains p.
// ok is false if p is in no run.
func (o objectScanResult) endOfRun(q pinset.Query, p clusterapi.Pin) (cursor string, ok bool) {
	if len(o.runs) == 0 {
		return "", false
	}
	key := keyOf(q, p)
	i, _ := slices.BinarySearchFunc(o.runs, key, func(r objectRun, key string) int {
		return cmp.Compare(key, r.low)
	})
	if i == len(o.runs) || key > o.runs[i].high {
		return "", false
	}
	end := o.runs[i].high
	if q.Backward {
		end = o.runs[i].low
	}
	return base64.RawURLEncoding.EncodeToString([]byte(end)), true
}

// scanObjects returns the latest result of an object scan. Each request advances it at most once.
// A failed read only makes the list slower, and the next request retries it.
func (pf *pinFinder) scanObjects(c *call, s *objectScan, index pinset.Query) objectScanResult {
	t, ok := c.objectScans[s]
	if ok {
		return t
	}
	if pf.pins.hasObjects(c) {
		t = s.advance(c, pf.pins, index)
		t.hasObjects = true
	}
	if c.objectScans == nil {
		c.objectScans = make(map[*objectScan]objectScanResult)
	}
	c.objectScans[s] = t
	return t
}

// hasObjects reports whether any pin is named like an S3 object (s3://...) or a piece. It also
// returns true if the scan fails.
func (ps pinStore) hasObjects(c *call) (found bool) {
	for _, prefix := range []string{objectPin, authz.PrivatePin + objectPin, parse.PiecePin} {
		_, err := ps.ScanPins(c.ctx, pinset.Query{NamePrefix: prefix, Limit: 1},
			func(clusterapi.Pin) error { found = true; return nil })
		found = found || err != nil
	}
	return found
}

// advance continues the scan unless its cached result is still valid. It returns the last
// complete result, or the partial one during the first scan.
func (s *objectScan) advance(c *call, pins pinStore, index pinset.Query) objectScanResult {
	const chunk = 1000
	s.mu.Lock()
	defer s.mu.Unlock()
	index.Backward, index.Limit = true, chunk
	for begin := time.Now(); time.Now().After(s.expires) && time.Since(begin) < objectScanBudget; {
		index.After = s.cursor
		scanning := time.Now()
		next, err := pins.ScanPins(consensus.WithStale(c.ctx), index, func(p clusterapi.Pin) error {
			isObject := pins.isObjectOrPiece(c, p)
			// After a cancellation, isObject may be wrong because the claims could not be read.
			if err := c.ctx.Err(); err != nil {
				return err
			}
			s.count(keyOf(index, p), isObject)
			s.cursor = index.CursorAfter(p)
			return nil
		})
		s.elapsed += time.Since(scanning)
		if err != nil {
			break
		}
		if next == "" {
			s.finish()
			break
		}
	}
	if s.expires.IsZero() {
		return objectScanResult{runs: s.withOpenRun()}
	}
	return s.last
}

// count adds one pin to the scan in progress. Pins must arrive in descending order of their keys.
func (s *objectScan) count(key string, isObject bool) {
	if isObject {
		s.openRun = objectRun{low: key, high: cmp.Or(s.openRun.high, key), length: s.openRun.length + 1}
		return
	}
	s.partial.otherPins++
	if s.openRun.length >= minObjectRun {
		s.partial.runs = append(s.partial.runs, s.openRun)
	}
	s.openRun = objectRun{}
}

// withOpenRun returns the runs that the current scan has found, including the unfinished one. It
// does not modify slices that it has returned before.
func (s *objectScan) withOpenRun() []objectRun {
	if s.openRun.length < minObjectRun {
		return s.partial.runs
	}
	return append(slices.Clip(s.partial.runs), s.openRun)
}

func (s *objectScan) finish() {
	s.last = objectScanResult{otherPins: s.partial.otherPins, runs: s.withOpenRun()}
	s.expires = time.Now().Add(objectScanCacheFactor * s.elapsed)
	s.partial, s.cursor, s.openRun, s.elapsed = objectScanResult{}, "", objectRun{}, 0
}
