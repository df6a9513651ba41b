package console

import (
	"cmp"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
)

// This file hides the pins of published names, buckets and mirrors from the content list.

// objectPin is the prefix of the names of pins that hold objects of buckets. For private objects,
// authz.PrivatePin precedes it.
const objectPin = "s3://"

// bucketNamed returns the bucket in a pin name such as s3://BUCKET/KEY. ok is false for other
// names.
func bucketNamed(name string) (bucket string, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(name, authz.PrivatePin), objectPin)
	bucket, _, _ = strings.Cut(rest, "/")
	return bucket, ok
}

// isObjectOrPiece reports whether a pin holds an object of a bucket or a piece of a mirror, and no
// user has pinned it directly. It checks the claims, because anybody can give a pin such a name.
func (ps pinStore) isObjectOrPiece(c *call, p clusterapi.Pin) bool {
	if _, ok := bucketNamed(p.Name); !ok && !strings.HasPrefix(p.Name, parse.PiecePin) {
		return false
	}
	claims, err := ps.Owners(consensus.WithStale(c.ctx), p.Cid)
	return err == nil && !slices.ContainsFunc(claims, func(claim pinset.Claim) bool {
		return !strings.HasPrefix(claim.Owner, authz.ForBucket) &&
			!strings.HasPrefix(claim.Owner, authz.ClaimPrefix("mirrors")) && isOwnClaim(claim)
	})
}

// hideListedElsewhere makes a search omit the pins of objects, pieces, versions of names, and
// uploads that wait for a prompt's answer. It returns the published names, and the number of hidden
// versions and uploads. A search for unfinished pins omits nothing, so that the user can repair any
// pin. Neither does a search for the pieces of a mirror.
func (pg *listPages) hideListedElsewhere(c *call,
	s *pinSearch) (names []api.Name, versions int, err error) {
	if s.State != "" && s.State != heldFilter || s.Mirror() != "" {
		return nil, 0, nil
	}
	names, err = pg.sites.List(c.ctx)
	only := pg.pins.versionPins(c, names)
	s.hides = func(p clusterapi.Pin) bool { return only[p.Cid] || pg.pins.isObjectOrPiece(c, p) }
	err = cmp.Or(err, pg.pins.addWaiting(c, only))
	return names, len(only), err
}
