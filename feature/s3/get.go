package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// object returns a version that is not a delete marker, and sets its headers.
func (c *call) object(b *buckets.Bucket, key, version string) (buckets.Object, error) {
	o, err := b.Get(c.ctx, key, version)
	if err != nil {
		return o, err
	}
	c.setHeader("Last-Modified", o.Modified().Format(http.TimeFormat))
	if b.Versioning != "" {
		c.setHeader("x-amz-version-id", o.Version())
	}
	if o.Exists() {
		return o, nil
	}
	c.setHeader("x-amz-delete-marker", "true")
	if version != "" {
		return o, s3err.GetAPIError(s3err.ErrMethodNotAllowed)
	}
	return o, buckets.ErrNoKey
}

// checkRead checks the conditions of a read.
func checkRead(o buckets.Object, when backend.PreConditions) error {
	if matches(text(when.IfMatch), o) { // versitygw does not support lists
		when.IfMatch = &o.ETag
	}
	if matchesWeakly(text(when.IfNoneMatch), o) {
		when.IfNoneMatch = &o.ETag
	}
	return backend.EvaluatePreconditions(o.ETag, o.Modified(), when)
}

// span is the range of an object that a request reads.
type span struct {
	from, length int64
	partial      bool
	checksum     string // of exactly these bytes; empty: unknown
}

// span returns the bytes that a request asks for: a part if it has a number, or else a range.
func (c *call) span(b *buckets.Bucket, o buckets.Object, number *int32) (s span, err error) {
	if number == nil {
		return c.spanOfRange(o)
	}
	parts, err := b.Extents(c.ctx, o)
	if err != nil {
		return s, err
	}
	if len(parts) == 0 {
		parts = []buckets.Extent{{Size: o.Size, Checksum: o.Checksum.Value}}
	} else {
		c.setHeader("x-amz-mp-parts-count", strconv.Itoa(len(parts)))
	}
	if int(*number) > len(parts) {
		return s, s3err.GetInvalidPartNumberRangeErr(int32(len(parts)), *number)
	}
	for _, p := range parts[:*number] {
		s = span{from: s.from + s.length, length: p.Size, partial: p.Size > 0, checksum: p.Checksum}
	}
	return s, nil
}

func (c *call) spanOfRange(o buckets.Object) (s span, err error) {
	wanted, only := c.r.Header.Get("Range"), c.r.Header.Get("If-Range")
	if only != "" && only != *etag(o.Content) && only != o.Modified().Format(http.TimeFormat) {
		wanted = ""
	}
	s.from, s.length, s.partial, err = backend.ParseObjectRange(o.Size, wanted)
	if err != nil {
		return s, err
	}
	if s.length == o.Size {
		s.checksum = o.Checksum.Value
	}
	return s, nil
}

// setObjectHeaders sets the headers that were stored with an object.
func (c *call) setObjectHeaders(o buckets.Object, s span) {
	if o.Type == "" && strings.HasSuffix(o.Key, "/") {
		o.Type = backend.DirContentType
	}
	c.setHeader("Content-Type", cmp.Or(o.Type, defaultContentType))
	c.setHeader("Accept-Ranges", "bytes")
	c.setHeader("x-amz-storage-class", string(types.StorageClassStandard))
	for name, value := range o.Headers {
		c.setHeader(name, value)
	}
	if len(o.Tags) > 0 {
		c.setHeader("x-amz-tagging-count", strconv.Itoa(len(o.Tags)))
	}
	c.setHeader("x-amz-object-lock-legal-hold", o.Lock.Legal)
	if o.Lock.Mode != "" {
		c.setHeader("x-amz-object-lock-mode", o.Lock.Mode)
		c.setHeader("x-amz-object-lock-retain-until-date", o.Lock.Until.UTC().Format(time.RFC3339))
	}
	if s.checksum != "" && c.r.Header.Get("X-Amz-Checksum-Mode") != "" {
		c.setHeader("x-amz-checksum-"+o.Checksum.Algorithm, s.checksum)
		c.setHeader("x-amz-checksum-type", string(typeOf(o.Checksum)))
	}
}

func (store) GetObject(ctx context.Context, in *s3.GetObjectInput) (*s3.GetObjectOutput, error) {
	if err := mayUseVersion(ctx, *in.Bucket, *in.Key, auth.GetObjectAction); err != nil {
		return nil, err
	}
	return withBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (*s3.GetObjectOutput, error) {
		o, err := c.object(b, *in.Key, text(in.VersionId))
		if err != nil {
			return nil, err
		}
		c.setHeader("ETag", *etag(o.Content))
		err = checkRead(o, backend.PreConditions{IfMatch: in.IfMatch, IfNoneMatch: in.IfNoneMatch,
			IfModSince: in.IfModifiedSince, IfUnmodeSince: in.IfUnmodifiedSince})
		if errors.Is(err, s3err.GetAPIError(s3err.ErrNotModified)) { // caches refresh these headers
			c.setHeader("Cache-Control", o.Headers["cache-control"])
			c.setHeader("Expires", o.Headers["expires"])
		}
		if err != nil {
			return nil, err
		}
		s, err := c.span(b, o, in.PartNumber)
		if err != nil {
			return nil, err
		}
		if err := c.admitDownload(s.length); err != nil {
			return nil, err
		}
		out := &s3.GetObjectOutput{ContentLength: &s.length, Metadata: o.Meta}
		if c.r.Method == http.MethodGet {
			open := b.Open
			if c.isAnonymousRead() {
				open = b.OpenAnonymous
			}
			out.Body, err = open(c.ctx, o.Content, s.from, s.length)
			if err != nil {
				return nil, err
			}
		}
		if s.partial {
			out.ContentRange = new(fmt.Sprintf("bytes %d-%d/%d", s.from, s.from+s.length-1, o.Size))
		}
		c.setObjectHeaders(o, s)
		c.setWriteHeaders(o)
		return out, nil
	})
}

func (s store) HeadObject(ctx context.Context, in *s3.HeadObjectInput) (
	*s3.HeadObjectOutput, error) {
	got, err := s.GetObject(ctx, &s3.GetObjectInput{Bucket: in.Bucket, Key: in.Key,
		VersionId: in.VersionId, PartNumber: in.PartNumber, IfMatch: in.IfMatch,
		IfNoneMatch:     in.IfNoneMatch,
		IfModifiedSince: in.IfModifiedSince, IfUnmodifiedSince: in.IfUnmodifiedSince})
	if err != nil {
		return nil, err
	}
	return &s3.HeadObjectOutput{ContentLength: got.ContentLength, ContentRange: got.ContentRange,
		Metadata: got.Metadata}, nil
}
