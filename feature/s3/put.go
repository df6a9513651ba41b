package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

const (
	untyped        = "binary/octet-stream"
	redirectHeader = "x-amz-website-redirect-location"
	cidMeta        = "cid" // the metadata with the CID of an object
	versionQuery   = "?versionId="
)

// objectFields has the fields that all requests for a new object share.
type objectFields struct {
	key, kind, encoding, disposition, language, cache, expires, redirect, tags *string

	meta  map[string]string
	mode  types.ObjectLockMode
	until *time.Time
	legal types.ObjectLockLegalHoldStatus
}

func (d objectFields) object(b *buckets.Bucket) (o buckets.Object, err error) {
	encodings := slices.DeleteFunc(strings.Split(text(d.encoding), ","),
		func(e string) bool { return strings.TrimSpace(e) == "aws-chunked" }) // only for the upload
	o = buckets.Object{Key: *d.key, Meta: d.meta, Headers: map[string]string{
		"content-encoding":    strings.TrimSpace(strings.Join(encodings, ",")),
		"content-disposition": text(d.disposition), "content-language": text(d.language),
		"cache-control": text(d.cache), "expires": text(d.expires), redirectHeader: text(d.redirect),
	}, Lock: buckets.Lock{Mode: string(d.mode), Until: aws.ToTime(d.until), Legal: string(d.legal)}}
	maps.DeleteFunc(o.Headers, func(_, value string) bool { return value == "" })
	delete(o.Meta, cidMeta) // a client that copies metadata sends it back
	for name, value := range o.Meta {
		if !utf8.ValidString(value) {
			return o, refusal(http.StatusBadRequest, "InvalidArgument", "The metadata %s is not UTF-8.",
				name)
		}
	}
	if text(d.kind) != untyped {
		o.Type = text(d.kind)
	}
	if o.Lock.Mode+o.Lock.Legal != "" && b.Documents[docLock] == "" {
		return o, s3err.GetAPIError(s3err.ErrMissingObjectLockConfigurationNoSpaces)
	}
	o.Tags, err = backend.ParseObjectTags(text(d.tags))
	return o, err
}

func etag(c buckets.Content) *string { return new(`"` + c.ETag + `"`) }

// matches reports whether a list of ETags names a version. Weak ETags never match.
func matches(list string, o buckets.Object) bool {
	return o.Exists() && (list == "*" || slices.ContainsFunc(strings.Split(list, ","),
		func(tag string) bool { return strings.Trim(tag, "\" \t") == o.ETag }))
}

// matchesWeakly is matches for If-None-Match, where weak ETags count too.
func matchesWeakly(list string, o buckets.Object) bool {
	return matches(strings.ReplaceAll(list, `W/"`, `"`), o)
}

// mayReplace checks the conditions of a write.
func (c *call) mayReplace(o buckets.Object) error {
	switch match := c.r.Header.Get("If-Match"); {
	case match != "" && !o.Exists():
		return buckets.ErrNoKey
	case match != "" && !matches(match, o):
		return s3err.GetPreconditionFailedErr(s3err.ConditionIfMatch)
	case matchesWeakly(c.r.Header.Get("If-None-Match"), o):
		return s3err.GetPreconditionFailedErr(s3err.ConditionIfNoneMatch)
	}
	return nil
}

// put stores an object, and names its CID in the response.
func (c *call) put(b *buckets.Bucket, o buckets.Object, from buckets.Source) (
	buckets.Object, error) {
	o, err := b.Put(c.ctx, o, from, c.mayReplace)
	if err == nil {
		c.stored(o)
	}
	return o, err
}

func (c *call) stored(o buckets.Object) {
	c.fast.Response.Header.Set("x-amz-meta-"+cidMeta, o.Root()) // set here so CORS exposes it
	c.set("x-amz-version-id", o.ID)
	if at, rule := c.firstBucket.Expiry(o); !at.IsZero() {
		c.set("x-amz-expiration", fmt.Sprintf("expiry-date=%q, rule-id=%q", at.Format(http.TimeFormat),
			url.PathEscape(rule)))
	}
}

func (store) PutObject(ctx context.Context, in s3response.PutObjectInput) (
	out s3response.PutObjectOutput, err error) {
	err = do(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		o, err := objectFields{in.Key, in.ContentType, in.ContentEncoding, in.ContentDisposition,
			in.ContentLanguage, in.CacheControl, in.Expires, in.WebsiteRedirectLocation, in.Tagging,
			in.Metadata, in.ObjectLockMode, in.ObjectLockRetainUntilDate, in.ObjectLockLegalHoldStatus,
		}.object(b)
		if denied := c.mayUpload(b, o); denied != nil { // first, to tell strangers nothing
			return denied
		}
		if err != nil {
			return err
		}
		if err := c.checkACL(b, o.Key); err != nil {
			return err
		}
		size, err := c.expect(b, *in.ContentLength)
		if err != nil {
			return err
		}
		content, err := sent(&in, in.Body)
		if err != nil {
			return err
		}
		o, err = c.put(b, o, content.source(cmp.Or(content.algorithm, string(in.ChecksumAlgorithm)),
			size))
		if err == nil {
			out = *withChecksum(&s3response.PutObjectOutput{ETag: *etag(o.Content), Size: &o.Size,
				ChecksumType: typeOf(o.Checksum)}, o.Checksum)
		}
		return err
	})
	return out, err
}

// copySource returns the version that a copy reads, and its bucket.
func (c *call) copySource(source, owner *string,
	when backend.PreConditions) (b *buckets.Bucket, o buckets.Object, err error) {
	// Split before decoding, because a decoded key may contain the separator.
	path, version, versioned := strings.Cut(text(source), versionQuery)
	if versioned && version == "" { // the library has authorized another key
		return nil, o, buckets.ErrBadID
	}
	path, err = url.QueryUnescape(path)
	name, key, _ := strings.Cut(path, "/")
	if err == nil {
		b, err = c.bucket(name)
	}
	if err == nil && version != "" { // the library has taken the version for a part of the key
		err = c.mayOnVersion(b, key, version, auth.GetObjectVersionAction, auth.PermissionRead)
	}
	if err == nil {
		o, err = b.Get(c.ctx, key, version)
	}
	switch {
	case err != nil:
		return b, o, err
	case text(owner) != "" && text(owner) != principal(b.Account):
		return b, o, s3err.GetAPIError(s3err.ErrAccessDenied)
	case o.IsMarker() && version != "":
		return b, o, refusal(http.StatusBadRequest, "InvalidRequest", "The source is a delete marker.")
	case o.IsMarker():
		return b, o, buckets.ErrNoKey
	}
	c.set("x-amz-copy-source-version-id", cmp.Or(version, o.ID))
	if err = checkRead(o, when); errors.Is(err, s3err.GetAPIError(s3err.ErrNotModified)) {
		err = s3err.GetAPIError(s3err.ErrPreconditionFailed) // clients treat 304 as success
	}
	return b, o, err
}

// reread returns a source that copies a range of stored content.
func reread(b *buckets.Bucket, c buckets.Content, from, length int64,
	checksum string) buckets.Source {
	return func(ctx context.Context, to ipld.DAGService) (buckets.Content, error) {
		r, err := b.Open(ctx, c, from, length)
		if err != nil {
			return c, err
		}
		defer r.Close()
		return summed{Reader: r}.source(checksum, length)(ctx, to)
	}
}

// CopyObject reads the content only for a new kind of checksum.
func (store) CopyObject(ctx context.Context, in s3response.CopyObjectInput) (
	out s3response.CopyObjectOutput, err error) {
	err = do(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		home, was, err := c.copySource(in.CopySource, in.ExpectedSourceBucketOwner, backend.PreConditions{
			IfMatch: in.CopySourceIfMatch, IfNoneMatch: in.CopySourceIfNoneMatch,
			IfModSince: in.CopySourceIfModifiedSince, IfUnmodeSince: in.CopySourceIfUnmodifiedSince})
		o, invalid := objectFields{in.Key, in.ContentType, in.ContentEncoding, in.ContentDisposition,
			in.ContentLanguage, in.CacheControl, in.Expires, in.WebsiteRedirectLocation, in.Tagging,
			in.Metadata, in.ObjectLockMode, in.ObjectLockRetainUntilDate, in.ObjectLockLegalHoldStatus,
		}.object(b)
		if err = cmp.Or(err, invalid, c.checkACL(b, o.Key)); err != nil {
			return err
		}
		if in.MetadataDirective != types.MetadataDirectiveReplace {
			if home == b && was.Key == o.Key && !strings.Contains(*in.CopySource, versionQuery) {
				return s3err.GetAPIError(s3err.ErrInvalidCopyDest)
			}
			delete(was.Headers, redirectHeader)
			maps.DeleteFunc(o.Headers, func(name, _ string) bool { return name != redirectHeader })
			maps.Copy(o.Headers, was.Headers)
			o.Type, o.Meta = was.Type, was.Meta
		}
		if in.TaggingDirective != types.TaggingDirectiveReplace {
			o.Tags = was.Tags
		}
		from := buckets.Same(was.Content)
		if sum := string(in.ChecksumAlgorithm); sum != "" && sum != was.Checksum.Algorithm {
			from = reread(home, was.Content, 0, was.Size, sum)
		}
		o, err = c.put(b, o, from)
		out.CopyObjectResult = withChecksum(&s3response.CopyObjectResult{ETag: etag(o.Content),
			LastModified: new(o.Modified()), ChecksumType: typeOf(o.Checksum)}, o.Checksum)
		return err
	})
	return out, err
}
