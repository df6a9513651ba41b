package s3

import (
	"context"
	"errors"
	"net/http"

	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// property is a part of a version that can change without creating a new version.
type property int

const (
	tagsOfVersion property = iota
	lockOfVersion
)

// checkEditable returns an error if a version cannot have a property.
func checkEditable(b *buckets.Bucket, o buckets.Object, what property) error {
	switch {
	case what == lockOfVersion && b.Documents[docLock] == "":
		return s3err.GetAPIError(s3err.ErrMissingObjectLockConfiguration)
	case o.IsMarker():
		return s3err.GetAPIError(s3err.ErrMethodNotAllowed)
	}
	return nil
}

// versionWith returns a version that can have a property.
func versionWith(ctx context.Context, name, key, version string,
	what property) (buckets.Object, error) {
	return withBucket(ctx, name, func(c *call, b *buckets.Bucket) (buckets.Object, error) {
		o, err := b.Get(c.ctx, key, version)
		deletes := c.r.Method != http.MethodGet && c.r.Method != http.MethodPut
		if errors.Is(err, buckets.ErrNoVersion) && deletes {
			return o, buckets.ErrNoKey // so that versitygw lets a repeated deletion succeed
		}
		if err != nil {
			return o, err
		}
		return o, checkEditable(b, o, what)
	})
}

// editVersion changes a property of a version.
func editVersion(ctx context.Context, name, key, version string, what property,
	edit func(*buckets.Object) error) error {
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error {
		return b.Edit(c.ctx, key, version, func(o *buckets.Object) error {
			if err := checkEditable(b, *o, what); err != nil {
				return err
			}
			return edit(o)
		})
	})
}
