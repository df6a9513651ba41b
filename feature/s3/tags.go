package s3

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// Tags and locks are the marks of a version. Changing them creates no new version.

// markable returns an error if a version cannot have tags or a lock.
func markable(b *buckets.Bucket, o buckets.Object, lock bool) error {
	switch {
	case lock && b.Documents[docLock] == "":
		return s3err.GetAPIError(s3err.ErrMissingObjectLockConfiguration)
	case o.IsMarker():
		return s3err.GetAPIError(s3err.ErrMethodNotAllowed)
	}
	return nil
}

func marked(ctx context.Context, name, key, version string, lock bool) (buckets.Object, error) {
	return within(ctx, name, func(c *call, b *buckets.Bucket) (buckets.Object, error) {
		o, err := b.Get(c.ctx, key, version)
		if err == nil {
			err = markable(b, o, lock)
		}
		if errors.Is(err, buckets.ErrNoVersion) && c.r.Method != "GET" && c.r.Method != "PUT" {
			err = buckets.ErrNoKey // so that the library lets a repeated deletion succeed
		}
		return o, err
	})
}

func mark(ctx context.Context, name, key, version string, lock bool,
	f func(*buckets.Object)) error {
	return do(ctx, name, func(c *call, b *buckets.Bucket) error {
		return b.Edit(c.ctx, key, version, func(o *buckets.Object) error {
			f(o)
			return markable(b, *o, lock)
		})
	})
}

// replyTags sorts the tags of the response. The library's order is random.
func (c *call) replyTags(tags map[string]string) map[string]string {
	var sorted s3response.Tagging
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		sorted.TagSet.Tags = append(sorted.TagSet.Tags, s3response.Tag{Key: key, Value: tags[key]})
	}
	c.reply = sorted
	return tags
}

func (store) GetObjectTagging(ctx context.Context, name, key,
	version string) (map[string]string, error) {
	if err := mayUseVersion(ctx, name, key, auth.GetObjectVersionTaggingAction); err != nil {
		return nil, err
	}
	o, err := marked(ctx, name, key, version, false)
	return callOf(ctx).replyTags(o.Tags), err
}

func (store) PutObjectTagging(ctx context.Context, name, key, version string,
	tags map[string]string) error {
	if err := mayUseVersion(ctx, name, key, auth.PutObjectVersionTaggingAction); err != nil {
		return err
	}
	return mark(ctx, name, key, version, false, func(o *buckets.Object) { o.Tags = tags })
}

func (store) DeleteObjectTagging(ctx context.Context, name, key, version string) error {
	if err := mayUseVersion(ctx, name, key, auth.DeleteObjectVersionTaggingAction); err != nil {
		return err
	}
	return mark(ctx, name, key, version, false, func(o *buckets.Object) { o.Tags = nil })
}

// PutObjectLockConfiguration stores no time with the default retention. If it did, the library
// would count from the settings change instead of from each version's write.
func (store) PutObjectLockConfiguration(ctx context.Context, name string, document []byte) error {
	known := schema{"": "ObjectLockEnabled Rule", "Rule": "DefaultRetention",
		"DefaultRetention": "Mode Days Years"}
	if err := known.check(callOf(ctx).fast.Request.Body()); err != nil {
		return err
	}
	return change(ctx, name, func(s *buckets.Settings) error {
		if s.Versioning != buckets.Enabled {
			return s3err.GetAPIError(s3err.ErrObjectLockConfigurationNotAllowed)
		}
		var lock auth.BucketLockConfig
		unread := json.Unmarshal(document, &lock)
		lock.CreatedAt, s.Retain = nil, buckets.Retain{}
		if r := lock.DefaultRetention; r != nil {
			s.Retain = buckets.Retain{Mode: string(r.Mode), Years: int(aws.ToInt32(r.Years)),
				Days: int(aws.ToInt32(r.Days))}
		}
		stored, err := json.Marshal(lock)
		s.Documents[docLock] = string(stored)
		return errors.Join(unread, err)
	})
}

func (store) GetObjectLockConfiguration(ctx context.Context, name string) ([]byte, error) {
	return getDocument(ctx, name, docLock, s3err.ErrObjectLockConfigurationNotFound)
}

func (store) PutObjectRetention(ctx context.Context, name, key, version string,
	document []byte) error {
	r, err := auth.ParseObjectLockRetentionOutput(document)
	if err != nil {
		return err
	}
	return mark(ctx, name, key, version, true, func(o *buckets.Object) {
		o.Lock.Mode, o.Lock.Until = string(r.Mode), aws.ToTime(r.RetainUntilDate)
	})
}

func (store) GetObjectRetention(ctx context.Context, name, key, version string) ([]byte, error) {
	o, err := marked(ctx, name, key, version, true)
	if err == nil && o.Lock.Mode == "" {
		err = s3err.GetAPIError(s3err.ErrNoSuchObjectLockConfiguration)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(types.ObjectLockRetention{Mode: types.ObjectLockRetentionMode(o.Lock.Mode),
		RetainUntilDate: &o.Lock.Until})
}

func (store) PutObjectLegalHold(ctx context.Context, name, key, version string, on bool) error {
	return mark(ctx, name, key, version, true, func(o *buckets.Object) {
		o.Lock.Legal = string(auth.ParseObjectLegalHoldOutput(&on).Status)
	})
}

func (store) GetObjectLegalHold(ctx context.Context, name, key, version string) (*bool, error) {
	o, err := marked(ctx, name, key, version, true)
	if err == nil && o.Lock.Legal == "" {
		err = s3err.GetAPIError(s3err.ErrNoSuchObjectLockConfiguration)
	}
	return new(o.Lock.Held()), err
}
