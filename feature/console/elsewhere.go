package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
)

// This file keeps the pins of names and buckets out of the list of content.

// objectPin begins the names that buckets give their pins, after consensus.PrivatePin if they are
// private.
const objectPin = "s3://"

// bucketNamed returns the bucket in the name of a pin, if buckets give such names.
func bucketNamed(name string) (bucket string, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(name, consensus.PrivatePin), objectPin)
	bucket, _, _ = strings.Cut(rest, "/")
	return bucket, ok
}

// isObject reports whether only buckets keep a pin. Anybody can choose its name, so the claims
// decide.
func (c *call) isObject(p api.Pin) bool {
	if _, ok := bucketNamed(p.Name); !ok {
		return false
	}
	claims, err := c.o.Pins.Owners(consensus.WithStale(c.ctx), p.Cid)
	return err == nil && !slices.ContainsFunc(claims, func(claim pinset.Claim) bool {
		return !strings.HasPrefix(claim.Owner, consensus.ForBucket) && isOwnClaim(claim)
	})
}

// hideListedElsewhere makes a search omit objects, the versions of names and waiting uploads. It
// returns the names, and the number of those versions and uploads. A search for unfinished pins
// shows all, for their repair.
func (c *call) hideListedElsewhere(s *pinSearch) (names []wire.Name, versions int, err error) {
	if s.State != "" && s.State != storedFilter {
		return nil, 0, nil
	}
	names, err = c.o.Sites.List(c.ctx)
	only := c.versionPins(names)
	s.hides = func(p api.Pin) bool { return only[p.Cid] || c.isObject(p) }
	err = cmp.Or(err, c.addWaiting(only))
	return names, len(only), err
}

// countListed returns the number of pins in the unfiltered list, or 0 while that is unknown.
func (c *call) countListed(versions int) uint64 {
	total := c.cluster.Pins
	if t := c.tallyOf(&c.byDate, pinset.Query{ByDate: true}); t.hasObjects {
		total = t.others
	}
	return total - min(total, uint64(versions))
}

// listed returns the source of the pins for the list.
func (c *call) listed() pins.Scanner { return skippingScanner{c} }

// skippingScanner scans the pinset, but jumps over long runs of objects in the indexes by date and
// by name. It may pass other objects on.
type skippingScanner struct{ *call }

var errSkip = errors.New("a run of objects begins")

// ScanPins implements pins.Scanner.
func (s skippingScanner) ScanPins(ctx context.Context, q pinset.Query,
	f func(api.Pin) error) (next string, err error) {
	var known tally
	switch {
	case q.MetaKey != "" || q.NamePrefix != "":
	case q.ByName:
		known = s.tallyOf(&s.byName, pinset.Query{ByName: true})
	case q.ByDate:
		known = s.tallyOf(&s.byDate, pinset.Query{ByDate: true})
	}
	for {
		passed, resume := 0, ""
		next, err = s.o.Pins.ScanPins(ctx, q, func(p api.Pin) error {
			if end, ok := known.endOfRun(q, p); ok && s.isObject(p) {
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
			q.Limit -= passed // the scan has stopped before its limit, so some of it is left
		}
		ctx = consensus.WithStale(ctx) // the first scan has brought this peer up to date
	}
}
