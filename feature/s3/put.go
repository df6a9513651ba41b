package s3

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/upload"
)

const (
	defaultContentType = "binary/octet-stream"
	redirectHeader     = "x-amz-website-redirect-location"
	cidHeader          = "x-amz-ipfs-cid" // has the CID even if the metadata cid is the client's own
	versionQuery       = "?versionId="
)

// objectFields has the fields that all requests for a new object share.
type objectFields struct {
	key, kind, encoding, disposition, language, cache, expires, redirect, tags *string

	meta  map[string]string
	mode  types.ObjectLockMode
	until *time.Time
	legal types.ObjectLockLegalHoldStatus
}

func (f objectFields) object(b *buckets.Bucket) (o buckets.Object, err error) {
	encodings := slices.DeleteFunc(strings.Split(text(f.encoding), ","),
		func(e string) bool { return strings.TrimSpace(e) == "aws-chunked" }) // only for the upload
	o = buckets.Object{Key: *f.key, Meta: f.meta, Headers: map[string]string{
		"content-encoding":    strings.TrimSpace(strings.Join(encodings, ",")),
		"content-disposition": text(f.disposition), "content-language": text(f.language),
		"cache-control": text(f.cache), "expires": text(f.expires), redirectHeader: text(f.redirect),
	}, Lock: buckets.Lock{Mode: string(f.mode), Until: aws.ToTime(f.until), Legal: string(f.legal)}}
	maps.DeleteFunc(o.Headers, func(_, value string) bool { return value == "" })
	for name, value := range o.Meta {
		if !utf8.ValidString(value) {
			return o, refusal(http.StatusBadRequest, "InvalidArgument", "The metadata %s is not UTF-8.",
				name)
		}
	}
	if text(f.kind) != defaultContentType {
		o.Type = text(f.kind)
	}
	if o.Lock.Mode+o.Lock.Legal != "" && b.Documents[docLock] == "" {
		return o, s3err.GetAPIError(s3err.ErrMissingObjectLockConfigurationNoSpaces)
	}
	o.Tags, err = parseTags(text(f.tags))
	return o, err
}

// newObject returns the object that an upload or a copy asks for.
func (c *call) newObject(b *buckets.Bucket, f objectFields) (buckets.Object, error) {
	o, err := f.object(b)
	if err != nil {
		return o, err
	}
	o.StaysPrivate, err = c.wantsEncryption()
	if err != nil {
		return o, err
	}
	return o, b.CheckImport(o)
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

// condition returns the conditions of a write, or nil if it has none.
func (c *call) condition() buckets.Condition {
	if c.r.Header.Get("If-Match") == "" && c.r.Header.Get("If-None-Match") == "" {
		return nil
	}
	return c.mayReplace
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
	o, err := b.Put(c.ctx, o, from, c.condition())
	if err != nil {
		return o, err
	}
	c.setWriteHeaders(o)
	return o, nil
}

func (c *call) setWriteHeaders(o buckets.Object) {
	if root := o.Root(); root != "" { // set here so CORS exposes them
		c.fast.Response.Header.Set(cidHeader, root)
		if _, own := o.Meta[buckets.CidMeta]; !own {
			c.fast.Response.Header.Set(metaPrefix+buckets.CidMeta, root)
		}
	}
	c.setEncryptionHeader(o.Content)
	c.setHeader("x-amz-version-id", o.ID)
	if at, rule := c.firstBucket.Expiry(o); !at.IsZero() {
		c.setHeader("x-amz-expiration",
			fmt.Sprintf("expiry-date=%q, rule-id=%q", at.Format(http.TimeFormat),
				url.PathEscape(rule)))
	}
}

func (store) PutObject(ctx context.Context, in s3response.PutObjectInput) (
	out s3response.PutObjectOutput, err error) {
	err = onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		o, err := c.newObject(b, objectFields{in.Key, in.ContentType, in.ContentEncoding,
			in.ContentDisposition, in.ContentLanguage, in.CacheControl, in.Expires,
			in.WebsiteRedirectLocation, in.Tagging, in.Metadata, in.ObjectLockMode,
			in.ObjectLockRetainUntilDate, in.ObjectLockLegalHoldStatus})
		if denied := c.mayUpload(b, o); denied != nil { // first, so that other errors leak nothing
			return denied
		}
		if err != nil {
			return err
		}
		if err := c.checkACL(b, o.Key); err != nil {
			return err
		}
		size, err := c.allowContent(b, *in.ContentLength)
		if err != nil {
			return err
		}
		content, err := checksummedBody(&in, in.Body)
		if err != nil {
			return err
		}
		algorithm := cmp.Or(content.algorithm, string(in.ChecksumAlgorithm))
		o, err = c.put(b, o, content.source(algorithm, size))
		if err != nil {
			return err
		}
		out = *withChecksum(&s3response.PutObjectOutput{ETag: *etag(o.Content), Size: &o.Size,
			ChecksumType: typeOf(o.Checksum)}, o.Checksum)
		return nil
	})
	return out, err
}

// reserveMemory waits for the memory to store content of a length, which is negative if unknown.
// The request must be authorized. It keeps the memory until releaseMemory.
func (c *call) reserveMemory(length int64) (err error) {
	if c.o.Uploads == nil || c.share != nil {
		return nil
	}
	c.share, err = c.o.Uploads.Take(c.ctx, upload.Request{Body: io.NopCloser(c.body.from),
		Length: length, MaxCost: upload.UsualCost, Writer: c.w})
	if err != nil {
		return errSlowDown(err)
	}
	c.body.from = c.share
	return nil
}

func (c *call) releaseMemory() {
	if c.share != nil {
		c.share.Release()
	}
}

func errSlowDown(cause error) s3err.APIError {
	return refusal(http.StatusServiceUnavailable, "SlowDown", "%s", cause)
}
