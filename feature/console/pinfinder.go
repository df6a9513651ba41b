package console

import (
	"context"
	"errors"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	clusterstate "github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
)

// pinFinder provides the pins for lists and searches. It is safe for concurrent use.
type pinFinder struct {
	pins           pinStore
	unfinished     UnfinishedFunc
	byDate, byName objectScan // an object scan of each index that the content list reads
}

// scannerFor returns a scanner of the unfinished pins whose status matches filter, and makes q use
// CIDs as cursors. That scanner writes warnings for the user to *notes. If filter is 0, scannerFor
// returns the scanner of the whole content list instead.
func (pf *pinFinder) scannerFor(c *call, filter clusterapi.TrackerStatus, q *pins.Query,
	notes *[]string) pins.Scanner {
	if filter == 0 {
		return pf.listScanner(c)
	}
	q.Cursor = func(pin clusterapi.Pin) string { return pin.Cid.String() }
	return unfinishedPins{pf, filter, notes}
}

// unfinishedPins scans the pins that some peer has not finished fetching. Its cursors are CIDs.
type unfinishedPins struct {
	*pinFinder
	filter clusterapi.TrackerStatus
	notes  *[]string // receives warnings for the user if a scan is incomplete
}

// ScanPins implements pins.Scanner.
func (p unfinishedPins) ScanPins(ctx context.Context, q pinset.Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	from, err := clusterapi.DecodeCid(q.After)
	if err != nil && q.After != "" {
		return "", badRequest("%q is not a position in the list", q.After)
	}
	list, err := p.unfinished(ctx,
		PendingQuery{Filter: p.filter, From: from, Backward: q.Backward, Limit: q.Limit})
	if err != nil {
		return "", err
	}
	for _, c := range list.Cids {
		pin, _, err := p.pins.PinRevision(ctx, c)
		if err == nil {
			err = f(pin)
		}
		// Skip a pin that was removed after a member reported it as unfinished.
		if err != nil && !errors.Is(err, clusterstate.ErrNotFound) {
			return "", err
		}
		// Stale reads are enough from here, because the first read brought this peer up to date.
		ctx = consensus.WithStale(ctx)
	}
	if list.More {
		next = list.Cids[len(list.Cids)-1].String()
	}
	*p.notes = nil
	for _, name := range list.Unreachable {
		*p.notes = append(*p.notes, name+" does not answer, so its unfinished pins are missing here.")
	}
	if list.Scanning {
		*p.notes = append(*p.notes, "Some peers are still checking their pins, so this list may grow.")
	}
	return next, nil
}

// countListed returns the number of pins in the unfiltered content list, or 0 while that is
// unknown. The argument versions counts the pins that the list hides as versions of names or as
// waiting uploads.
func (pf *pinFinder) countListed(c *call, versions int) uint64 {
	total := c.cluster.Pins
	if t := pf.scanObjects(c, &pf.byDate, pinset.Query{ByDate: true}); t.hasObjects {
		total = t.otherPins
	}
	return total - min(total, uint64(versions))
}

// listScanner returns a scanner of the pinset that skips most objects and pieces.
func (pf *pinFinder) listScanner(c *call) pins.Scanner { return skippingScanner{pf, c} }

// skippingScanner scans the pinset, but jumps over long runs of objects in the indexes by date and
// by name. Objects outside such runs still reach the callback.
type skippingScanner struct {
	*pinFinder
	c *call
}

// errSkip ends a scan at the first object of a run, so that it can resume after that run.
var errSkip = errors.New("a run of objects begins")

// ScanPins implements pins.Scanner.
func (s skippingScanner) ScanPins(ctx context.Context, q pinset.Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	var known objectScanResult
	switch {
	case q.MetaKey != "" || q.NamePrefix != "":
	case q.ByName:
		known = s.scanObjects(s.c, &s.byName, pinset.Query{ByName: true})
	case q.ByDate:
		known = s.scanObjects(s.c, &s.byDate, pinset.Query{ByDate: true})
	}
	for {
		passed, resume := 0, ""
		next, err = s.pins.ScanPins(ctx, q, func(p clusterapi.Pin) error {
			if end, ok := known.endOfRun(q, p); ok && s.pins.isObjectOrPiece(s.c, p) {
				resume = end
				return errSkip
			}
			passed++
			return f(p)
		})
		if !errors.Is(err, errSkip) {
			return next, err
		}
		q.After = resume
		if q.Limit > 0 {
			q.Limit -= passed // stays positive, because the scan stopped before its limit
		}
		// Stale reads are enough from here, because the first scan brought this peer up to date.
		ctx = consensus.WithStale(ctx)
	}
}
