package s3

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// withUpload is onBucket for an operation on an unfinished upload.
func withUpload(ctx context.Context, name, key, id *string,
	f func(*call, *buckets.Bucket, buckets.Upload) error) error {
	return onBucket(ctx, *name, func(c *call, b *buckets.Bucket) error {
		u, err := b.Upload(c.ctx, *key, *id)
		if err != nil {
			return err
		}
		if err := c.checkEncryptionOf(b, u); err != nil {
			return err
		}
		return f(c, b, u)
	})
}

// shownChecksum returns the checksum of a part if the client has chosen a kind for the upload.
func shownChecksum(u buckets.Upload, p buckets.Part) buckets.Checksum {
	if u.Object.Checksum.Algorithm == "" {
		return buckets.Checksum{}
	}
	return p.Checksum
}

func (store) CreateMultipartUpload(ctx context.Context, in s3response.CreateMultipartUploadInput) (
	out s3response.InitiateMultipartUploadResult, err error) {
	err = onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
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
		o.Checksum = buckets.Checksum{Algorithm: string(in.ChecksumAlgorithm),
			Composite: in.ChecksumType == types.ChecksumTypeComposite}
		u, err := b.Begin(c.ctx, o, c.account().Access)
		if err != nil {
			return err
		}
		c.setEncryptionHeader(u.Object.Content)
		out.Bucket, out.Key, out.UploadId = b.Name, u.Key, u.ID
		return nil
	})
	return out, err
}

func (store) UploadPart(ctx context.Context, in *s3.UploadPartInput) (*s3.UploadPartOutput, error) {
	out := &s3.UploadPartOutput{}
	return out, withUpload(ctx, in.Bucket, in.Key, in.UploadId, func(c *call, b *buckets.Bucket,
		u buckets.Upload) error {
		size, err := c.allowContent(b, *in.ContentLength)
		if err != nil {
			return err
		}
		content, err := checksummedBody(in, in.Body)
		if err != nil {
			return err
		}
		chosen, given := u.Object.Checksum, content.algorithm
		if chosen.Algorithm != "" && given != chosen.Algorithm && (given != "" || chosen.Composite) {
			return s3err.GetChecksumTypeMismatchErr(types.ChecksumAlgorithm(chosen.Algorithm),
				types.ChecksumAlgorithm(cmp.Or(given, "null")))
		}
		p, err := b.PutPart(c.ctx, u, *in.PartNumber, content.source(chosen.Algorithm, size))
		if err != nil {
			return err
		}
		c.setEncryptionHeader(p.Content)
		sum := shownChecksum(u, p)
		if given != "" {
			sum = buckets.Checksum{Algorithm: given, Value: content.sum()}
		}
		withChecksum(out, sum).ETag = etag(p.Content)
		return nil
	})
}

func (store) UploadPartCopy(ctx context.Context, in *s3.UploadPartCopyInput) (
	out s3response.CopyPartResult, err error) {
	err = withUpload(ctx, in.Bucket, in.Key, in.UploadId, func(c *call, b *buckets.Bucket,
		u buckets.Upload) error {
		home, was, err := c.copySource(in.CopySource, in.ExpectedSourceBucketOwner, backend.PreConditions{
			IfMatch: in.CopySourceIfMatch, IfNoneMatch: in.CopySourceIfNoneMatch,
			IfModSince: in.CopySourceIfModifiedSince, IfUnmodeSince: in.CopySourceIfUnmodifiedSince})
		if err != nil {
			return err
		}
		from, length, err := backend.ParseCopySourceRange(was.Size, text(in.CopySourceRange))
		if err != nil {
			return err
		}
		if err := c.reserveMemory(length); err != nil {
			return err
		}
		if home == b && was.StaysPrivate { // a rename publishes nothing
			if u, err = b.KeepPrivate(c.ctx, u); err != nil {
				return err
			}
		}
		p, err := b.PutPart(c.ctx, u, *in.PartNumber,
			copyOfRange(home, was.Content, from, min(length, was.Size-from), u.Object.Checksum.Algorithm))
		if err != nil {
			return err
		}
		c.setEncryptionHeader(p.Content)
		out = *withChecksum(&s3response.CopyPartResult{ETag: etag(p.Content), LastModified: p.Modified},
			shownChecksum(u, p))
		return nil
	})
	return out, err
}

func (store) AbortMultipartUpload(ctx context.Context, in *s3.AbortMultipartUploadInput) error {
	return withUpload(ctx, in.Bucket, in.Key, in.UploadId, func(c *call, b *buckets.Bucket,
		u buckets.Upload) error {
		if began := in.IfMatchInitiatedTime; began != nil && began.Unix() != u.Began.Unix() {
			return s3err.GetPreconditionFailedErr(s3err.ConditionIfMatchInitiatedTime)
		}
		return b.Abort(c.ctx, u)
	})
}

func describeUpload(u buckets.Upload) s3response.Upload {
	by, sum := s3response.Owner{ID: u.By, DisplayName: u.By}, u.Object.Checksum
	return s3response.Upload{Key: u.Key, UploadID: u.ID, Owner: by,
		Initiator: s3response.Initiator(by),
		Initiated: u.Began, StorageClass: types.StorageClassStandard,
		ChecksumAlgorithm: types.ChecksumAlgorithm(sum.Algorithm), ChecksumType: typeOf(sum)}
}

func (store) ListParts(ctx context.Context,
	in *s3.ListPartsInput) (out s3response.ListPartsResult, err error) {
	err = withUpload(ctx, in.Bucket, in.Key, in.UploadId, func(c *call, b *buckets.Bucket,
		u buckets.Upload) error {
		d := describeUpload(u)
		out = s3response.ListPartsResult{Bucket: b.Name, Key: u.Key, UploadID: u.ID, Owner: d.Owner,
			Initiator: d.Initiator, StorageClass: d.StorageClass, MaxParts: int(*in.MaxParts),
			ChecksumAlgorithm: cmp.Or(d.ChecksumAlgorithm, "null"),
			ChecksumType:      cmp.Or(d.ChecksumType, "null")}
		out.PartNumberMarker, _ = strconv.Atoi(*in.PartNumberMarker) // versitygw has checked it
		parts, err := b.Parts(c.ctx, u)
		if err != nil {
			return err
		}
		for _, p := range parts {
			if int(p.Number) <= out.PartNumberMarker {
				continue
			}
			if len(out.Parts) == out.MaxParts {
				out.IsTruncated = true
				break
			}
			out.NextPartNumberMarker = int(p.Number)
			out.Parts = append(out.Parts, *withChecksum(&s3response.Part{PartNumber: int(p.Number),
				ETag: *etag(p.Content), Size: p.Size, LastModified: p.Modified}, shownChecksum(u, p)))
		}
		return nil
	})
	return out, err
}

func (store) ListMultipartUploads(ctx context.Context, in *s3.ListMultipartUploadsInput) (
	s3response.ListMultipartUploadsResult, error) {
	return withBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (
		out s3response.ListMultipartUploadsResult, err error) {
		all, err := b.Uploads(c.ctx)
		if err != nil {
			return out, err
		}
		// versitygw looks for the upload of the marker only under the key after the marker.
		key, id := *in.KeyMarker, *in.UploadIdMarker
		seen := slices.IndexFunc(all, func(u buckets.Upload) bool { return u.ID == id })
		_, malformed := uuid.Parse(id)
		resumed := key != "" && malformed == nil && (seen < 0 || strings.HasPrefix(all[seen].Key, key))
		if resumed {
			all, id = all[seen+1:], ""
		}
		var rest []s3response.Upload
		q := buckets.Query{Prefix: *in.Prefix, Delimiter: *in.Delimiter}
		for _, u := range all {
			folder := q.FolderOf(u.Key)
			if strings.HasPrefix(u.Key, q.Prefix) &&
				(cmp.Or(folder, u.Key) > key || resumed && folder == "" && u.Key == key) {
				rest = append(rest, describeUpload(u))
			}
		}
		p, err := backend.ListMultipartUploads(rest, q.Prefix, q.Delimiter, key, id, int(*in.MaxUploads))
		if err != nil {
			return out, err
		}
		return s3response.ListMultipartUploadsResult{Bucket: b.Name, Prefix: q.Prefix,
			Delimiter: q.Delimiter,
			KeyMarker: key, UploadIDMarker: *in.UploadIdMarker, MaxUploads: int(*in.MaxUploads),
			NextKeyMarker: p.NextKeyMarker, NextUploadIDMarker: p.NextUploadIDMarker,
			IsTruncated: p.IsTruncated, Uploads: p.Uploads, CommonPrefixes: p.CommonPrefixes}, nil
	})
}
