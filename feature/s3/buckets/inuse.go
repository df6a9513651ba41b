package buckets

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
)

// This file refuses the unpin of a bucket's content, and finds the objects that have it.

// maxNamedUses is the number of objects that one refusal names.
const maxNamedUses = 20

// Needs implements pins.Resource. There is no index from content to objects, so a bucket needs all
// its claims until it is empty.
func (s *Store) Needs(ctx context.Context, c pinset.Claim) error {
	b := Bucket{Settings: Settings{ID: strings.TrimPrefix(c.Owner, authz.ForBucket)}}
	some, err := s.o.State.ValuesBetween(ctx, b.keyPrefix(""), b.keyPrefix(endOfPrefix), 1)
	if err != nil {
		return fmt.Errorf("look for the objects with %s: %w", c.Pin.Cid, err)
	}
	if len(some) == 0 {
		return nil
	}
	return &inUseError{s, c}
}

// inUseError refuses an unpin. It does not quote the claim's name, which is that of the first
// object with the content. That object may be deleted by now.
type inUseError struct {
	store *Store
	claim pinset.Claim
}

func (e *inUseError) Error() string {
	return fmt.Sprintf(`%s is the content of objects in a bucket; "underlay pin rm %[1]s" says which`,
		e.claim.Pin.Cid)
}

func (*inUseError) HTTPStatus() int { return http.StatusConflict }

// FindUses implements pins.UseFinder. It never names a private object.
func (e *inUseError) FindUses(ctx context.Context) error {
	all, _, err := e.store.Readable(ctx)
	i := slices.IndexFunc(all, func(b *Bucket) bool { return b.claimant() == e.claim.Owner })
	if err != nil || i < 0 {
		return e.conflict("is the content of objects in a bucket whose record cannot be read")
	}
	b := all[i]
	if b.IsPrivate() || strings.HasPrefix(e.claim.Pin.Name, authz.PrivatePin) {
		return e.conflict("is the content of private objects in s3://%s; delete them, and their "+
			"versions", b.Name)
	}
	var found []string
	uses := records.Uses(e.claim.Pin)
	for use, err := range b.usesOf(ctx, e.claim) {
		if err != nil {
			return e.conflict("is the content of objects in s3://%s, and the search for them has "+
				"failed: %w", b.Name, b.unreadable(err))
		}
		if found = append(found, use); len(found) == min(uses, maxNamedUses) {
			break
		}
	}
	switch {
	case len(found) == 0:
		return e.conflict("is still claimed by s3://%s, although no object has it; try again", b.Name)
	case len(found) == maxNamedUses && uses > maxNamedUses:
		return e.conflict("is the content of %s and %d more; delete these, and unpin it again for "+
			"the next ones", strings.Join(found, ", "), uses-maxNamedUses)
	}
	return e.conflict("stays pinned until you delete %s", strings.Join(found, ", "))
}

func (e *inUseError) conflict(format string, args ...any) error {
	return httperr.With(http.StatusConflict,
		fmt.Errorf("%s %w", e.claim.Pin.Cid, fmt.Errorf(format, args...)))
}

// usesOf describes each version and each part of an upload that has the content of a claim. It
// scans the bucket, unless the claim is named after its only object.
func (b *Bucket) usesOf(ctx context.Context, c pinset.Claim) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if key, ok := strings.CutPrefix(c.Pin.Name, "s3://"+b.Name+"/"); ok && records.Uses(c.Pin) == 1 {
			if o, err := b.head(ctx, key); err == nil && o.isClaimedBy(c) {
				yield(b.describeVersion(o), nil)
				return
			}
		}
		for o, err := range b.matchingVersions(ctx, Query{Versions: true}, "") {
			if (err != nil || o.isClaimedBy(c)) && !yield(b.describeVersion(o), err) {
				return
			}
		}
		uploads, err := b.Uploads(ctx)
		for i := 0; i < len(uploads) && err == nil; i++ {
			var parts []Part
			parts, err = valuesOf(ctx, b.parts(uploads[i].ID))
			if slices.ContainsFunc(parts, func(p Part) bool { return p.isClaimedBy(c) }) &&
				!yield(fmt.Sprintf("the unfinished upload %s to %q", uploads[i].ID,
					"s3://"+b.Name+"/"+uploads[i].Key), nil) {
				return
			}
		}
		if err != nil {
			yield("", err)
		}
	}
}

func (b *Bucket) describeVersion(o Object) string {
	address := fmt.Sprintf("%q", "s3://"+b.Name+"/"+o.Key)
	if b.Versioning == "" {
		return address
	}
	return "version " + o.Version() + " of " + address
}

// isClaimedBy reports whether the content is on IPFS, and has the CID of a claim.
func (c Content) isClaimedBy(claim pinset.Claim) bool {
	for id, err := range c.cids() {
		if err == nil && id.Equals(claim.Pin.Cid) {
			return !c.IsPrivate()
		}
	}
	return false
}
