package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// The documents of a bucket. Their names are stored.
const (
	docAccessBlock = buckets.AccessBlock
	docCORS        = "cors"
	docEncryption  = "encryption"
	docGrants      = "grants"
	docLifecycle   = buckets.Lifecycle
	docLock        = buckets.ObjectLock
	docMinimum     = "transition-minimum"
	docOwnership   = "ownership"
	docPolicy      = "policy"
	docTags        = "tags"
	docWebsite     = buckets.SiteConfig
)

func changeSettings(ctx context.Context, name string, edit func(*buckets.Settings) error) error {
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error { return b.Change(c.ctx, edit) })
}

// putDocument stores a document. An empty one counts as deleted.
func putDocument(ctx context.Context, name, kind, document string) error {
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		s.Documents[kind] = document
		return nil
	})
}

func getDocument(ctx context.Context, name, kind string, absent s3err.ErrorCode) ([]byte, error) {
	return withBucket(ctx, name, func(_ *call, b *buckets.Bucket) ([]byte, error) {
		if b.Documents[kind] == "" {
			return nil, s3err.GetBucketErr(absent, name)
		}
		return []byte(b.Documents[kind]), nil
	})
}

// checkVersioning refuses the parts of a request that versitygw drops.
func checkVersioning(document []byte) error {
	if err := (schema{"": "Status MfaDelete MFADelete"}).check(document); err != nil {
		return err
	}
	var asked struct {
		MfaDelete string `xml:"MfaDelete"`
		MFADelete string `xml:"MFADelete"`
	}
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
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		s.Versioning = string(status)
		if s.Versioning == buckets.Suspended && s.Documents[docLock] != "" {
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
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		if o == types.ObjectOwnershipBucketOwnerEnforced && s.Documents[docGrants] != "" {
			return s3err.GetAPIError(s3err.ErrInvalidBucketAclWithObjectOwnership)
		}
		s.Documents[docOwnership] = string(o)
		return nil
	})
}

// GetBucketOwnershipControls also decides whether versitygw accepts an ACL. Until the owner
// chooses, ACLs are off, and setting one turns them on.
func (store) GetBucketOwnershipControls(ctx context.Context,
	name string) (types.ObjectOwnership, error) {
	return withBucket(ctx, name, func(c *call, b *buckets.Bucket) (types.ObjectOwnership, error) {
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
	if err := checkWebsite(settings); err != nil {
		return err
	}
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error {
		return b.PublishWith(c.ctx, string(settings))
	})
}

func (store) GetBucketWebsite(ctx context.Context, name string) ([]byte, error) {
	return withBucket(ctx, name, func(_ *call, b *buckets.Bucket) ([]byte, error) {
		if !b.Site.On {
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchWebsiteConfiguration, name)
		}
		return []byte(cmp.Or(b.Documents[docWebsite], "<WebsiteConfiguration/>")), nil
	})
}

func (store) DeleteBucketWebsite(ctx context.Context, name string) error {
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error { return b.Unpublish(c.ctx) })
}

// checkWebsite refuses a website configuration with parts that the gateway would not apply.
func checkWebsite(document []byte) error {
	var config s3response.WebsiteConfiguration
	if xml.Unmarshal(document, &config) != nil {
		return s3err.GetAPIError(s3err.ErrMalformedXML)
	}
	var text string
	switch {
	case config.RedirectAllRequestsTo != nil:
		text = "RedirectAllRequestsTo is not supported. Upload a file _redirects with the line " +
			"/* https://HOST/:splat 301!"
	case len(config.RoutingRules) > 0:
		text = "RoutingRules are not supported. Upload a file _redirects with lines such as " +
			"/old/* /new/:splat 301"
	case config.IndexDocument != nil && config.IndexDocument.Suffix != "index.html":
		text = "The index document must be index.html. Rename the objects, or upload a file " +
			"_redirects with lines such as / /home.html 200"
	default:
		return schema{"": "IndexDocument ErrorDocument RoutingRules", "IndexDocument": "Suffix",
			"ErrorDocument": "Key"}.check(document)
	}
	return refusal(http.StatusNotImplemented, "NotImplemented", "%s", text)
}
