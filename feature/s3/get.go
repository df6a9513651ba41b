package s3

import (
	"cmp"
	"context"
	"encoding/xml"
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
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// object returns a version that is not a delete marker, and sets its headers.
func (c *call) object(b *buckets.Bucket, key, version string) (buckets.Object, error) {
	o, err := b.Get(c.ctx, key, version)
	if err != nil {
		return o, err
	}
	c.set("Last-Modified", o.Modified().Format(http.TimeFormat))
	if b.Versioning != "" {
		c.set("x-amz-version-id", o.Version())
	}
	if o.Exists() {
		return o, nil
	}
	if c.set("x-amz-delete-marker", "true"); version != "" {
		return o, s3err.GetAPIError(s3err.ErrMethodNotAllowed)
	}
	return o, buckets.ErrNoKey
}

// checkRead checks the conditions of a read. Clients see times only in whole seconds.
func checkRead(o buckets.Object, when backend.PreConditions) error {
	if matches(text(when.IfMatch), o) { // the library does not support lists
		when.IfMatch = &o.ETag
	}
	if matchesWeakly(text(when.IfNoneMatch), o) {
		when.IfNoneMatch = &o.ETag
	}
	if when.IfUnmodeSince != nil { // the library counts the same second as modified
		when.IfUnmodeSince = new(when.IfUnmodeSince.Add(time.Nanosecond))
	}
	return backend.EvaluatePreconditions(o.ETag, o.Modified().Truncate(time.Second), when)
}

// span is the range of an object that a request reads.
type span struct {
	from, length int64
	partial      bool
	checksum     string // of exactly these bytes; empty: unknown
}

func (c *call) span(b *buckets.Bucket, o buckets.Object, number *int32) (s span, err error) {
	if number == nil {
		wanted := c.r.Header.Get("Range")
		if only := c.r.Header.Get("If-Range"); only != "" && only != *etag(o.Content) &&
			only != o.Modified().Format(http.TimeFormat) {
			wanted = ""
		}
		if s.from, s.length, s.partial, err = backend.ParseObjectRange(o.Size,
			wanted); s.length == o.Size {
			s.checksum = o.Checksum.Value
		}
		return s, err
	}
	parts, err := b.Extents(c.ctx, o)
	if len(parts) == 0 {
		parts = []buckets.Extent{{Size: o.Size, Checksum: o.Checksum.Value}}
	} else {
		c.set("x-amz-mp-parts-count", strconv.Itoa(len(parts)))
	}
	if err != nil || int(*number) > len(parts) {
		return s, cmp.Or(err, error(s3err.GetInvalidPartNumberRangeErr(int32(len(parts)), *number)))
	}
	for _, p := range parts[:*number] {
		s = span{s.from + s.length, p.Size, p.Size > 0, p.Checksum}
	}
	return s, nil
}

// describe sets the headers that were stored with an object.
func (c *call) describe(o buckets.Object, s span) {
	if o.Type == "" && strings.HasSuffix(o.Key, "/") {
		o.Type = backend.DirContentType
	}
	c.set("Content-Type", cmp.Or(o.Type, untyped))
	c.set("Accept-Ranges", "bytes")
	c.set("x-amz-storage-class", string(types.StorageClassStandard))
	for name, value := range o.Headers {
		c.set(name, value)
	}
	if len(o.Tags) > 0 {
		c.set("x-amz-tagging-count", strconv.Itoa(len(o.Tags)))
	}
	c.set("x-amz-object-lock-legal-hold", o.Lock.Legal)
	if o.Lock.Mode != "" {
		c.set("x-amz-object-lock-mode", o.Lock.Mode)
		c.set("x-amz-object-lock-retain-until-date", o.Lock.Until.UTC().Format(time.RFC3339))
	}
	if s.checksum != "" && c.r.Header.Get("X-Amz-Checksum-Mode") != "" {
		c.set("x-amz-checksum-"+o.Checksum.Algorithm, s.checksum)
		c.set("x-amz-checksum-type", string(typeOf(o.Checksum)))
	}
}

func (store) GetObject(ctx context.Context, in *s3.GetObjectInput) (*s3.GetObjectOutput, error) {
	if err := mayUseVersion(ctx, *in.Bucket, *in.Key, auth.GetObjectVersionAction); err != nil {
		return nil, err
	}
	return within(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (*s3.GetObjectOutput, error) {
		o, err := c.object(b, *in.Key, text(in.VersionId))
		if err != nil {
			return nil, err
		}
		c.set("ETag", *etag(o.Content))
		if err := checkRead(o, backend.PreConditions{IfMatch: in.IfMatch, IfNoneMatch: in.IfNoneMatch,
			IfModSince: in.IfModifiedSince, IfUnmodeSince: in.IfUnmodifiedSince}); err != nil {
			return nil, err
		}
		s, err := c.span(b, o, in.PartNumber)
		out := &s3.GetObjectOutput{ContentLength: &s.length, Metadata: o.Meta}
		if err == nil && c.r.Method == http.MethodGet {
			out.Body, err = b.Open(c.ctx, o.Content, s.from, s.length)
		}
		if err != nil {
			return nil, err
		}
		if s.partial {
			out.ContentRange = new(fmt.Sprintf("bytes %d-%d/%d", s.from, s.from+s.length-1, o.Size))
		}
		c.describe(o, s)
		c.stored(o)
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

// attributes is the library's document with the number of parts.
type attributes struct {
	XMLName xml.Name `xml:"GetObjectAttributesResponse"`
	s3response.GetObjectAttributesResponse
	ObjectParts *countedParts
}

type countedParts struct {
	s3response.ObjectParts
	PartsCount int
}

func (store) GetObjectAttributes(ctx context.Context, in *s3.GetObjectAttributesInput) (
	s3response.GetObjectAttributesResponse, error) {
	var out attributes
	err := mayUseVersion(ctx, *in.Bucket, *in.Key, auth.GetObjectVersionAttributesAction)
	if err != nil {
		return out.GetObjectAttributesResponse, err
	}
	return out.GetObjectAttributesResponse,
		do(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
			o, err := c.object(b, *in.Key, text(in.VersionId))
			for name := range strings.SplitSeq(strings.Join(c.r.Header["X-Amz-Object-Attributes"], ","),
				",") {
				switch types.ObjectAttributes(strings.TrimSpace(name)) {
				case types.ObjectAttributesEtag:
					out.ETag = &o.ETag
				case types.ObjectAttributesObjectSize:
					out.ObjectSize = &o.Size
				case types.ObjectAttributesStorageClass:
					out.StorageClass = types.StorageClassStandard
				case types.ObjectAttributesChecksum:
					out.Checksum = withChecksum(&types.Checksum{ChecksumType: typeOf(o.Checksum)}, o.Checksum)
				case types.ObjectAttributesObjectParts:
					if err == nil && o.Upload != "" {
						out.ObjectParts, err = c.partsOf(b, o, in)
					}
				}
			}
			c.reply = out
			return err
		})
}

func (c *call) partsOf(b *buckets.Bucket, o buckets.Object,
	in *s3.GetObjectAttributesInput) (*countedParts, error) {
	all, err := b.Extents(c.ctx, o)
	out := &countedParts{PartsCount: len(all)}
	out.MaxParts = int(*cmp.Or(in.MaxParts, new(int32(maxPage))))
	out.PartNumberMarker, _ = strconv.Atoi(text(in.PartNumberMarker)) // 0 if invalid
	for i := max(0, out.PartNumberMarker); i < len(all); i++ {
		if out.IsTruncated = len(out.Parts) == out.MaxParts; out.IsTruncated {
			break
		}
		out.NextPartNumberMarker = i + 1
		out.Parts = append(out.Parts, *withChecksum(
			&types.ObjectPart{PartNumber: new(int32(i + 1)), Size: &all[i].Size},
			buckets.Checksum{Algorithm: o.Checksum.Algorithm, Value: all[i].Checksum}))
	}
	return out, err
}
