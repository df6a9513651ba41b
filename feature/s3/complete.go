package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// CompleteMultipartUpload may be repeated while its object is the latest version.
func (store) CompleteMultipartUpload(ctx context.Context, in *s3.CompleteMultipartUploadInput) (
	out s3response.CompleteMultipartUploadResult, version string, err error) {
	err = onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		o, err := c.complete(b, in)
		if errors.Is(err, buckets.ErrNoUpload) {
			o, err = b.Completed(c.ctx, *in.Key, *in.UploadId)
		}
		if err != nil {
			return err
		}
		c.setWriteHeaders(o)
		out = *withChecksum(&s3response.CompleteMultipartUploadResult{Bucket: in.Bucket, Key: in.Key,
			ETag: etag(o.Content), ChecksumType: new(typeOf(o.Checksum))}, o.Checksum)
		return nil
	})
	return out, "", err
}

func (c *call) complete(b *buckets.Bucket,
	in *s3.CompleteMultipartUploadInput) (o buckets.Object, err error) {
	u, err := b.Upload(c.ctx, *in.Key, *in.UploadId)
	if err != nil {
		return o, err
	}
	if err := c.checkEncryptionOf(b, u); err != nil {
		return o, err
	}
	chosen := u.Object.Checksum
	if in.ChecksumType != "" && in.ChecksumType != typeOf(chosen) {
		return o, s3err.GetChecksumTypeMismatchOnMpErr(cmp.Or(typeOf(chosen), "null"))
	}
	stored, err := b.Parts(c.ctx, u)
	if err != nil {
		return o, err
	}
	parts, err := namedParts(u, stored, in)
	if err != nil {
		return o, err
	}
	tag, err := backend.ComputeMultipartETagFromPartETags(u.ID, in.MultipartUpload.Parts)
	if err != nil {
		return o, err
	}
	sum, err := combineChecksums(parts, chosen.Composite)
	if err != nil {
		return o, err
	}
	bare, _, _ := strings.Cut(sum.Value, "-")
	for _, want := range checksumsIn(in) {
		if want.Algorithm == chosen.Algorithm && want.Value != sum.Value && want.Value != bare {
			return o, s3err.GetChecksumBadDigestErr(types.ChecksumAlgorithm(want.Algorithm))
		}
	}
	for i, p := range parts {
		parts[i].Checksum = shownChecksum(u, p)
	}
	u.Object.ETag, u.Object.Checksum = strings.Trim(tag, `"`), sum
	return b.Complete(c.ctx, u, parts, c.condition())
}

// namedParts returns the stored parts that a request names.
func namedParts(u buckets.Upload, stored []buckets.Part, in *s3.CompleteMultipartUploadInput) (
	parts []buckets.Part, err error) {
	size, named := int64(0), in.MultipartUpload.Parts
	for i, want := range named {
		switch {
		case want.PartNumber == nil || want.ETag == nil:
			return nil, s3err.GetAPIError(s3err.ErrMalformedXML)
		case *want.PartNumber < 1:
			return nil, s3err.GetInvalidArgumentErr(s3err.InvalidArgCompleteMpPartNumber,
				fmt.Sprint(*want.PartNumber))
		case i > 0 && *want.PartNumber <= parts[i-1].Number:
			return nil, s3err.GetInvalidPartOrderErr(u.ID)
		}
		at, found := slices.BinarySearchFunc(stored, *want.PartNumber,
			func(p buckets.Part, number int32) int { return cmp.Compare(p.Number, number) })
		if !found || !backend.AreEtagsSame(stored[at].ETag, *want.ETag) {
			return nil, s3err.GetInvalidPartErr(u.ID, *want.PartNumber, *want.ETag)
		}
		p := stored[at]
		if i < len(named)-1 && p.Size < backend.MinPartSize {
			return nil, s3err.GetEntityTooSmallErr(p.Size, backend.MinPartSize)
		}
		if err := checkPart(u, p, checksumsIn(&want)); err != nil {
			return nil, err
		}
		parts, size = append(parts, p), size+p.Size
	}
	if in.MpuObjectSize != nil && *in.MpuObjectSize != size {
		return nil, s3err.GetIncorrectMpObjectSizeErr(size, *in.MpuObjectSize)
	}
	return parts, nil
}

// checkPart compares the checksum that a client repeats at the end with the part's.
func checkPart(u buckets.Upload, p buckets.Part, given []buckets.Checksum) error {
	switch chosen := u.Object.Checksum; {
	case len(given) == 0 && chosen.Composite:
		return refusal(http.StatusBadRequest, "InvalidRequest",
			"Part %d needs its %s checksum, because the upload began with one.", p.Number, chosen.Algorithm)
	case len(given) == 0:
		return nil
	case len(given) > 1 ||
		!utils.IsValidChecksum(given[0].Value, types.ChecksumAlgorithm(given[0].Algorithm)):
		return s3err.GetInvalidArgumentErr(s3err.InvalidArgChecksumPart, given[0].Value)
	case chosen.Algorithm == "": // UploadPart has verified it, and the ETag identifies the part
		return nil
	case given[0].Algorithm != chosen.Algorithm:
		return refusal(http.StatusBadRequest, "BadDigest", "Part %d has a %s checksum, not a %s.",
			p.Number, chosen.Algorithm, given[0].Algorithm)
	case given[0] != p.Checksum:
		return s3err.GetInvalidPartErr(u.ID, p.Number, p.ETag)
	}
	return nil
}

// combineChecksums returns the checksum of an object from those of its parts.
func combineChecksums(parts []buckets.Part, composite bool) (sum buckets.Checksum, err error) {
	sum = parts[0].Checksum
	if !composite {
		for _, p := range parts[1:] {
			sum.Value, err = utils.AddCRCChecksum(types.ChecksumAlgorithm(sum.Algorithm), sum.Value,
				p.Checksum.Value, p.Size)
			if err != nil {
				return sum, err
			}
		}
		return sum, nil
	}
	all, err := utils.NewCompositeChecksumReader(hashType(sum.Algorithm))
	if err != nil {
		return sum, err
	}
	for _, p := range parts {
		if err := all.Process(p.Checksum.Value); err != nil {
			return sum, err
		}
	}
	sum.Value, sum.Composite = fmt.Sprintf("%s-%d", all.Sum(), len(parts)), true
	return sum, nil
}
