package s3

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

func (store) PutObjectLockConfiguration(ctx context.Context, name string, document []byte) error {
	known := schema{"": "ObjectLockEnabled Rule", "Rule": "DefaultRetention",
		"DefaultRetention": "Mode Days Years"}
	if err := known.check(callOf(ctx).fast.Request.Body()); err != nil {
		return err
	}
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		if s.Versioning != buckets.Enabled {
			return s3err.GetAPIError(s3err.ErrObjectLockConfigurationNotAllowed)
		}
		var lock auth.BucketLockConfig
		if err := json.Unmarshal(document, &lock); err != nil {
			return err
		}
		s.Retain = buckets.DefaultRetention{}
		if r := lock.DefaultRetention; r != nil {
			s.Retain = buckets.DefaultRetention{Mode: string(r.Mode), Years: int(aws.ToInt32(r.Years)),
				Days: int(aws.ToInt32(r.Days))}
		}
		s.Documents[docLock] = string(document)
		return nil
	})
}

// withoutEmptyRule removes an empty Rule from a bucket's lock settings. versitygw would refuse it.
func withoutEmptyRule(document []byte) []byte {
	return regexp.MustCompile(`<Rule\s*(/>|>\s*</Rule>)`).ReplaceAll(document, nil)
}

// GetObjectLockConfiguration hides the settings until the request is routed. Only an anonymous
// upload asks earlier, and versitygw would refuse it if the bucket has a default retention.
func (store) GetObjectLockConfiguration(ctx context.Context, name string) ([]byte, error) {
	if !callOf(ctx).isRouted() {
		return nil, s3err.GetBucketErr(s3err.ErrObjectLockConfigurationNotFound, name)
	}
	return getDocument(ctx, name, docLock, s3err.ErrObjectLockConfigurationNotFound)
}

func (store) PutObjectRetention(ctx context.Context, name, key, version string,
	document []byte) error {
	r, err := auth.ParseObjectLockRetentionOutput(document)
	if err != nil {
		return err
	}
	return editVersion(ctx, name, key, version, lockOfVersion, func(o *buckets.Object) error {
		if err := callOf(ctx).checkRetentionSeen(*o); err != nil {
			return err
		}
		o.Lock.Mode, o.Lock.Until = string(r.Mode), aws.ToTime(r.RetainUntilDate)
		return nil
	})
}

// versionID identifies a version within the bucket of a request.
type versionID struct {
	key   string
	stamp int64
}

// checkRetentionSeen refuses to change or delete a version whose retention versitygw has not
// checked. That check comes before the commit, and a concurrent request may come in between.
func (c *call) checkRetentionSeen(o buckets.Object) error {
	seen := c.retentions[versionID{o.Key, o.Stamp}]
	if o.Lock.Mode == "" || seen.Mode == o.Lock.Mode && seen.Until.Equal(o.Lock.Until) {
		return nil
	}
	return refusal(http.StatusConflict, "OperationAborted",
		"The retention of the object has changed during the request. Try again.")
}

// liftsRetention reports whether versitygw has refused an empty retention for its missing date.
func (c *call) liftsRetention() bool {
	if _, invalid := errors.AsType[s3err.InvalidArgumentError](c.routeErr); !invalid {
		return false
	}
	return schema{}.check(c.fast.Request.Body()) == nil
}

// liftRetention removes the retention of a version, under the rules for shortening it.
func (c *call) liftRetention(ctx fiber.Ctx) (*controllers.Response, error) {
	b, version, out := c.firstBucket, c.query("versionId"), &controllers.Response{}
	key := c.objectKey()
	if err := c.authorize(b, key, auth.PutObjectRetentionAction, auth.PermissionWrite); err != nil {
		return out, err
	}
	err := auth.IsObjectLockRetentionPutAllowed(ctx, store{}, c.iam(), b.Name, key, version,
		c.account(), &s3response.PutObjectRetentionInput{},
		strings.EqualFold(ctx.Get(bypassHeader), "true"))
	if err != nil {
		return out, err
	}
	return out, store{}.PutObjectRetention(&c.fast, b.Name, key, version, []byte("{}"))
}

func (store) GetObjectRetention(ctx context.Context, name, key, version string) ([]byte, error) {
	o, err := versionWith(ctx, name, key, version, lockOfVersion)
	if err != nil {
		return nil, err
	}
	if o.Lock.Mode == "" {
		return nil, s3err.GetAPIError(s3err.ErrNoSuchObjectLockConfiguration)
	}
	c := callOf(ctx)
	if c.retentions == nil {
		c.retentions = make(map[versionID]buckets.Lock)
	}
	c.retentions[versionID{o.Key, o.Stamp}] = o.Lock
	return json.Marshal(types.ObjectLockRetention{Mode: types.ObjectLockRetentionMode(o.Lock.Mode),
		RetainUntilDate: &o.Lock.Until})
}

func (store) PutObjectLegalHold(ctx context.Context, name, key, version string, on bool) error {
	return editVersion(ctx, name, key, version, lockOfVersion, func(o *buckets.Object) error {
		o.Lock.Legal = string(auth.ParseObjectLegalHoldOutput(&on).Status)
		return nil
	})
}

func (store) GetObjectLegalHold(ctx context.Context, name, key, version string) (*bool, error) {
	o, err := versionWith(ctx, name, key, version, lockOfVersion)
	if err != nil {
		return nil, err
	}
	if o.Lock.Legal == "" {
		return nil, s3err.GetAPIError(s3err.ErrNoSuchObjectLockConfiguration)
	}
	return new(o.Lock.Held()), nil
}
