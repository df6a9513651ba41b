package s3

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// The documents of a bucket. Their names are stored.
const (
	docCORS      = "cors"
	docGrants    = "grants"
	docLifecycle = buckets.Lifecycle
	docLock      = "lock"
	docOwnership = "ownership"
	docPolicy    = "policy"
	docTags      = "tags"
	docWebsite   = "website"
)

// ownership is the header that turns the ACLs of a new bucket on or off.
const ownership = "X-Amz-Object-Ownership"

func change(ctx context.Context, name string, edit func(*buckets.Settings) error) error {
	return do(ctx, name, func(c *call, b *buckets.Bucket) error { return b.Change(c.ctx, edit) })
}

// putDocument stores a document. An empty one counts as deleted.
func putDocument(ctx context.Context, name, kind, document string) error {
	return change(ctx, name, func(s *buckets.Settings) error {
		s.Documents[kind] = document
		return nil
	})
}

func getDocument(ctx context.Context, name, kind string, absent s3err.ErrorCode) ([]byte, error) {
	return within(ctx, name, func(_ *call, b *buckets.Bucket) ([]byte, error) {
		if b.Documents[kind] == "" {
			return nil, s3err.GetBucketErr(absent, name)
		}
		return []byte(b.Documents[kind]), nil
	})
}

func (store) ListBuckets(ctx context.Context, in s3response.ListBucketsInput) (
	out s3response.ListAllMyBucketsResult, err error) {
	c := callOf(ctx)
	if err := c.admit(""); err != nil {
		return out, c.translate(err, "")
	}
	out.Owner, out.Prefix = s3response.CanonicalUser{ID: in.Owner, DisplayName: in.Owner}, in.Prefix
	all, err := c.o.Buckets.List(c.ctx)
	for _, b := range all {
		if b.Name <= in.ContinuationToken || !strings.HasPrefix(b.Name, in.Prefix) ||
			c.admit(b.Name) != nil {
			continue
		}
		if n := len(out.Buckets.Bucket); n == int(in.MaxBuckets) {
			out.ContinuationToken = out.Buckets.Bucket[n-1].Name
			break
		}
		out.Buckets.Bucket = append(out.Buckets.Bucket,
			s3response.ListAllMyBucketsEntry{Name: b.Name, CreationDate: b.Created})
	}
	return out, c.translate(err, "")
}

func (store) CreateBucket(ctx context.Context, in *s3.CreateBucketInput, acl []byte) error {
	c, name := callOf(ctx), *in.Bucket
	tags, badTags := backend.ParseCreateBucketTags(in.CreateBucketConfiguration.Tags)
	grants, err := grantsOf(acl)
	if err = errors.Join(c.admit(name), badTags, err); err != nil {
		return c.translate(err, name)
	}
	with := buckets.Settings{Documents: map[string]string{docGrants: grants,
		docTags: encodeTags(tags)}}
	if c.r.Header.Get(ownership) != "" ||
		in.ObjectOwnership != types.ObjectOwnershipBucketOwnerEnforced {
		with.Documents[docOwnership] = string(in.ObjectOwnership)
	}
	if *in.ObjectLockEnabledForBucket {
		with.Versioning, with.Documents[docLock] = buckets.Enabled, `{"Enabled":true}`
	}
	if err = c.o.Buckets.Create(c.ctx, name, with); errors.Is(err, buckets.ErrExists) {
		if b, err := c.bucket(name); err == nil && b.Account == c.key.Owner.Name {
			ignoresACL := c.wantedACL().limited && b.Documents[docGrants] != ""
			if c.o.Region == "us-east-1" && grants+with.Versioning == "" && tags == nil && !ignoresACL {
				return nil // as S3 does in this region, but never for settings that were not applied
			}
			return s3err.GetBucketErr(s3err.ErrBucketAlreadyOwnedByYou, name)
		}
	}
	return c.translate(err, name)
}

func (store) HeadBucket(ctx context.Context, in *s3.HeadBucketInput) (*s3.HeadBucketOutput, error) {
	_, err := callOf(ctx).bucket(*in.Bucket)
	return &s3.HeadBucketOutput{}, err
}

func (store) DeleteBucket(ctx context.Context, name string) error {
	return do(ctx, name, func(c *call, b *buckets.Bucket) error {
		err := b.Remove(c.ctx)
		if errors.Is(err, buckets.ErrNotEmpty) && b.Versioning != "" {
			return s3err.GetBucketErr(s3err.ErrVersionedBucketNotEmpty, name)
		}
		return err
	})
}

// checkVersioning refuses the parts of a request that the library drops.
func checkVersioning(document []byte) error {
	if err := (schema{"": "Status MfaDelete MFADelete"}).check(document); err != nil {
		return err
	}
	var asked struct{ MfaDelete, MFADelete string }
	if err := xml.Unmarshal(document, &asked); err != nil {
		return s3err.GetAPIError(s3err.ErrMalformedXML)
	}
	if mfa := asked.MfaDelete + asked.MFADelete; mfa != "" && mfa != "Disabled" {
		return errUnsupported("MfaDelete")
	}
	return nil
}

func (store) PutBucketVersioning(ctx context.Context, name string,
	status types.BucketVersioningStatus) error {
	if err := checkVersioning(callOf(ctx).fast.Request.Body()); err != nil {
		return err
	}
	return change(ctx, name, func(s *buckets.Settings) error {
		if s.Versioning = string(status); s.Versioning == buckets.Suspended &&
			s.Documents[docLock] != "" {
			locked := s3err.GetAPIError(s3err.ErrSuspendedVersioningNotAllowed)
			locked.HTTPStatusCode = http.StatusConflict
			return locked
		}
		return nil
	})
}

func (store) GetBucketVersioning(ctx context.Context, name string) (
	out s3response.GetBucketVersioningOutput, err error) {
	b, err := callOf(ctx).bucket(name)
	if err == nil && b.Versioning != "" {
		out.Status = new(types.BucketVersioningStatus(b.Versioning))
	}
	return out, err
}

func (store) PutBucketOwnershipControls(ctx context.Context, name string,
	o types.ObjectOwnership) error {
	return change(ctx, name, func(s *buckets.Settings) error {
		if o == types.ObjectOwnershipBucketOwnerEnforced && s.Documents[docGrants] != "" {
			return s3err.GetAPIError(s3err.ErrInvalidBucketAclWithObjectOwnership)
		}
		s.Documents[docOwnership] = string(o)
		return nil
	})
}

// GetBucketOwnershipControls also decides whether the library accepts an ACL. Until the owner
// chooses, ACLs are off, and setting one turns them on.
func (store) GetBucketOwnershipControls(ctx context.Context,
	name string) (types.ObjectOwnership, error) {
	return within(ctx, name, func(c *call, b *buckets.Bucket) (types.ObjectOwnership, error) {
		switch stored, chosen := b.Documents[docOwnership]; {
		case stored != "":
			return types.ObjectOwnership(stored), nil
		case chosen:
			return "", s3err.GetBucketErr(s3err.ErrOwnershipControlsNotFound, name)
		case b.Documents[docGrants] != "" || c.r.Method == http.MethodPut:
			return types.ObjectOwnershipBucketOwnerPreferred, nil
		}
		return types.ObjectOwnershipBucketOwnerEnforced, nil
	})
}

func (store) DeleteBucketOwnershipControls(ctx context.Context, name string) error {
	return putDocument(ctx, name, docOwnership, "")
}

func (store) PutBucketWebsite(ctx context.Context, name string, settings []byte) error {
	err := do(ctx, name, func(c *call, b *buckets.Bucket) error { return b.Publish(c.ctx) })
	if err != nil {
		return err
	}
	return putDocument(ctx, name, docWebsite, string(settings))
}

func (store) GetBucketWebsite(ctx context.Context, name string) ([]byte, error) {
	return within(ctx, name, func(_ *call, b *buckets.Bucket) ([]byte, error) {
		if !b.Site.On {
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchWebsiteConfiguration, name)
		}
		return []byte(cmp.Or(b.Documents[docWebsite], "<WebsiteConfiguration/>")), nil
	})
}

func (store) DeleteBucketWebsite(ctx context.Context, name string) error {
	return do(ctx, name, func(c *call, b *buckets.Bucket) error { return b.Unpublish(c.ctx) })
}

func encodeTags(tags map[string]string) string {
	if tags == nil {
		return ""
	}
	document, _ := json.Marshal(tags) // strings always encode
	return string(document)
}

func (store) PutBucketTagging(ctx context.Context, name string, tags map[string]string) error {
	return putDocument(ctx, name, docTags, encodeTags(tags))
}

func (store) GetBucketTagging(ctx context.Context, name string) (
	tags map[string]string, err error) {
	document, err := getDocument(ctx, name, docTags, s3err.ErrBucketTaggingNotFound)
	if err == nil {
		err = json.Unmarshal(document, &tags)
	}
	return callOf(ctx).replyTags(tags), err
}

func (store) DeleteBucketTagging(ctx context.Context, name string) error {
	return putDocument(ctx, name, docTags, "")
}
