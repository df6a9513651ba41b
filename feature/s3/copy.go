package s3

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// copySource returns the version that a copy reads, and its bucket.
func (c *call) copySource(source, owner *string,
	when backend.PreConditions) (b *buckets.Bucket, o buckets.Object, err error) {
	name, key, version, err := backend.ParseCopySource(text(source))
	if err != nil {
		return nil, o, err
	}
	b, err = c.bucket(name)
	if err != nil {
		return nil, o, err
	}
	o, err = b.Get(c.ctx, key, version)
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
	c.setHeader("x-amz-copy-source-version-id", cmp.Or(version, o.ID))
	if err = checkRead(o, when); errors.Is(err, s3err.GetAPIError(s3err.ErrNotModified)) {
		err = s3err.GetAPIError(s3err.ErrPreconditionFailed) // clients treat 304 as success
	}
	return b, o, err
}

// copyOfRange returns a source that copies a range of stored content.
func copyOfRange(b *buckets.Bucket, c buckets.Content, from, length int64,
	checksum string) buckets.Source {
	return func(ctx context.Context, to buckets.Target) (buckets.Content, error) {
		r, err := b.Open(ctx, c, from, length)
		if err != nil {
			return c, err
		}
		defer r.Close()
		return checksumReader{Reader: r}.source(checksum, length)(ctx, to)
	}
}

// CopyObject reads the content only for a new kind of checksum, or if only one side is private.
func (store) CopyObject(ctx context.Context, in s3response.CopyObjectInput) (
	out s3response.CopyObjectOutput, err error) {
	err = onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		home, was, err := c.copySource(in.CopySource, in.ExpectedSourceBucketOwner, backend.PreConditions{
			IfMatch: in.CopySourceIfMatch, IfNoneMatch: in.CopySourceIfNoneMatch,
			IfModSince: in.CopySourceIfModifiedSince, IfUnmodeSince: in.CopySourceIfUnmodifiedSince})
		if err != nil {
			return err
		}
		o, err := c.newObject(b, objectFields{in.Key, in.ContentType, in.ContentEncoding,
			in.ContentDisposition, in.ContentLanguage, in.CacheControl, in.Expires,
			in.WebsiteRedirectLocation, in.Tagging, in.Metadata, in.ObjectLockMode,
			in.ObjectLockRetainUntilDate, in.ObjectLockLegalHoldStatus})
		if err != nil {
			return err
		}
		if err := c.checkACL(b, o.Key); err != nil {
			return err
		}
		if in.MetadataDirective != types.MetadataDirectiveReplace {
			onItself := home == b && was.Key == o.Key && !strings.Contains(*in.CopySource, versionQuery)
			if onItself && !o.StaysPrivate {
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
		if !was.IsPrivate() && o.Meta[buckets.CidMeta] == was.Root() { // a client echoed the CID
			delete(o.Meta, buckets.CidMeta)
		}
		o.StaysPrivate = o.StaysPrivate || home == b && was.StaysPrivate // a rename publishes nothing
		from := buckets.FromContent(was.Content)
		rewrites := was.IsPrivate() != (b.IsPrivate() || o.StaysPrivate)
		if sum := string(in.ChecksumAlgorithm); sum != "" && sum != was.Checksum.Algorithm {
			from = copyOfRange(home, was.Content, 0, was.Size, sum)
			rewrites = true
		}
		if rewrites {
			if err := c.reserveMemory(was.Size); err != nil {
				return err
			}
		}
		o, err = c.put(b, o, from)
		if err != nil {
			return err
		}
		out.CopyObjectResult = withChecksum(&s3response.CopyObjectResult{ETag: etag(o.Content),
			LastModified: new(o.Modified()), ChecksumType: typeOf(o.Checksum)}, o.Checksum)
		return nil
	})
	return out, err
}
