package s3

import (
	"context"
	"errors"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// ownershipHeader is the header that turns the ACLs of a new bucket on or off.
const ownershipHeader = "X-Amz-Object-Ownership"

func (store) ListBuckets(ctx context.Context, in s3response.ListBucketsInput) (
	out s3response.ListAllMyBucketsResult, err error) {
	c := callOf(ctx)
	if err := c.admit(""); err != nil {
		return out, c.translate(err, "")
	}
	all, err := c.o.Buckets.List(c.ctx)
	if err != nil {
		return out, c.translate(err, "")
	}
	out.Owner, out.Prefix = s3response.CanonicalUser{ID: in.Owner, DisplayName: in.Owner}, in.Prefix
	for _, b := range all {
		if b.Name <= in.ContinuationToken || !strings.HasPrefix(b.Name, in.Prefix) ||
			c.admit(b.Name) != nil || c.isClosed(b) {
			continue
		}
		if n := len(out.Buckets.Bucket); n == int(in.MaxBuckets) {
			out.ContinuationToken = out.Buckets.Bucket[n-1].Name
			break
		}
		out.Buckets.Bucket = append(out.Buckets.Bucket,
			s3response.ListAllMyBucketsEntry{Name: b.Name, CreationDate: b.Created})
	}
	return out, nil
}

func (store) CreateBucket(ctx context.Context, in *s3.CreateBucketInput, acl []byte) error {
	c, name := callOf(ctx), *in.Bucket
	if err := c.admit(name); err != nil {
		return c.translate(err, name)
	}
	if err := c.checkNewName(name); err != nil {
		return c.translate(err, name)
	}
	with, err := c.settingsOfNew(in, acl)
	if err != nil {
		return c.translate(err, name)
	}
	err = c.o.Buckets.Create(c.ctx, name, with)
	if errors.Is(err, buckets.ErrExists) {
		err = c.createExisting(name, with)
	}
	return c.translate(err, name)
}

// settingsOfNew returns the settings that a request asks of a new bucket.
func (c *call) settingsOfNew(in *s3.CreateBucketInput, acl []byte) (buckets.Settings, error) {
	tags, err := backend.ParseCreateBucketTags(in.CreateBucketConfiguration.Tags)
	if err != nil {
		return buckets.Settings{}, err
	}
	grants, err := grantsOf(acl)
	if err != nil {
		return buckets.Settings{}, err
	}
	with := buckets.Settings{Documents: map[string]string{docGrants: grants,
		docTags: encodeTags(tags)}, Kind: buckets.Kind(c.key.Kind)}
	if c.r.Header.Get(ownershipHeader) != "" ||
		in.ObjectOwnership != types.ObjectOwnershipBucketOwnerEnforced {
		with.Documents[docOwnership] = string(in.ObjectOwnership)
	}
	if *in.ObjectLockEnabledForBucket {
		with.Versioning, with.Documents[docLock] = buckets.Enabled, `{"Enabled":true}`
	}
	return with, nil
}

// createExisting returns the result of creating a bucket that exists. As in S3, its owner succeeds
// in the region us-east-1, but never with settings that were not applied.
func (c *call) createExisting(name string, with buckets.Settings) error {
	b, err := c.bucket(name)
	if err != nil || b.Account != c.key.Owner.Name {
		return buckets.ErrExists
	}
	hasSettings := with.Versioning != "" || with.Documents[docGrants] != "" ||
		with.Documents[docTags] != "" || with.IsPrivate() && !b.IsPrivate()
	ignoresACL := c.wantedACL().limited && b.Documents[docGrants] != ""
	if c.region == DefaultRegion && !hasSettings && !ignoresACL {
		return nil
	}
	return s3err.GetBucketErr(s3err.ErrBucketAlreadyOwnedByYou, name)
}

func (store) HeadBucket(ctx context.Context, in *s3.HeadBucketInput) (*s3.HeadBucketOutput, error) {
	_, err := callOf(ctx).bucket(*in.Bucket)
	return &s3.HeadBucketOutput{}, err
}

func (store) DeleteBucket(ctx context.Context, name string) error {
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error {
		err := b.Remove(c.ctx)
		if errors.Is(err, buckets.ErrNotEmpty) && b.Versioning != "" {
			return s3err.GetBucketErr(s3err.ErrVersionedBucketNotEmpty, name)
		}
		return err
	})
}
