package console

import (
	"cmp"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file hides the pins of published names and of buckets from the content list.

// objectPin is the prefix of the names of pins that hold objects of buckets. For private objects,
// consensus.PrivatePin precedes it.
const objectPin = "s3://"

// bucketNamed returns the bucket in a pin name such as s3://BUCKET/KEY. ok is false for other
// names.
func bucketNamed(name string) (bucket string, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(name, consensus.PrivatePin), objectPin)
	bucket, _, _ = strings.Cut(rest, "/")
	return bucket, ok
}

// isObject reports whether a pin holds an object of a bucket and no user has pinned it directly. It
// checks the pin's claims, because anybody can give a pin the name of an object.
func (ps pinStore) isObject(c *call, p clusterapi.Pin) bool {
	if _, ok := bucketNamed(p.Name); !ok {
		return false
	}
	claims, err := ps.Owners(consensus.WithStale(c.ctx), p.Cid)
	return err == nil && !slices.ContainsFunc(claims, func(claim pinset.Claim) bool {
		return !strings.HasPrefix(claim.Owner, consensus.ForBucket) && isOwnClaim(claim)
	})
}

// hideListedElsewhere makes a search omit the pins of objects, of versions of names, and of uploads
// that wait for a prompt's answer. It returns the published names, and the number of hidden
// versions and uploads. A search for unfinished pins omits nothing, so that the user can repair any
// pin.
func (pg *listPages) hideListedElsewhere(c *call,
	s *pinSearch) (names []api.Name, versions int, err error) {
	if s.State != "" && s.State != heldFilter {
		return nil, 0, nil
	}
	names, err = pg.sites.List(c.ctx)
	only := pg.pins.versionPins(c, names)
	s.hides = func(p clusterapi.Pin) bool { return only[p.Cid] || pg.pins.isObject(c, p) }
	err = cmp.Or(err, pg.pins.addWaiting(c, only))
	return names, len(only), err
}
