package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// attributes is versitygw's document with the number of parts.
type attributes struct {
	XMLName xml.Name `xml:"GetObjectAttributesResponse"`
	s3response.GetObjectAttributesResponse
	ObjectParts *countedParts `xml:"ObjectParts"`
}

type countedParts struct {
	s3response.ObjectParts
	PartsCount int `xml:"PartsCount"`
}

// GetObjectAttributes returns nothing to versitygw, because its own document replaces that.
func (store) GetObjectAttributes(ctx context.Context, in *s3.GetObjectAttributesInput) (
	none s3response.GetObjectAttributesResponse, err error) {
	err = mayUseVersion(ctx, *in.Bucket, *in.Key, auth.GetObjectVersionAttributesAction)
	if err != nil {
		return none, err
	}
	return none, onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (err error) {
		c.reply, err = c.attributesOf(b, in)
		return err
	})
}

func (c *call) attributesOf(b *buckets.Bucket,
	in *s3.GetObjectAttributesInput) (out attributes, err error) {
	o, err := c.object(b, *in.Key, text(in.VersionId))
	if err != nil {
		return out, err
	}
	names := strings.Join(c.r.Header["X-Amz-Object-Attributes"], ",")
	for name := range strings.SplitSeq(names, ",") {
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
			if o.Upload == "" {
				continue
			}
			out.ObjectParts, err = c.partsOf(b, o, in)
			if err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

func (c *call) partsOf(b *buckets.Bucket, o buckets.Object,
	in *s3.GetObjectAttributesInput) (*countedParts, error) {
	all, err := b.Extents(c.ctx, o)
	if err != nil {
		return nil, err
	}
	out := &countedParts{PartsCount: len(all)}
	out.MaxParts = int(*cmp.Or(in.MaxParts, new(int32(maxPage))))
	out.PartNumberMarker, _ = strconv.Atoi(text(in.PartNumberMarker)) // 0 if invalid
	for i := max(0, out.PartNumberMarker); i < len(all); i++ {
		if len(out.Parts) == out.MaxParts {
			out.IsTruncated = true
			break
		}
		out.NextPartNumberMarker = i + 1
		out.Parts = append(out.Parts, *withChecksum(
			&types.ObjectPart{PartNumber: new(int32(i + 1)), Size: &all[i].Size},
			buckets.Checksum{Algorithm: o.Checksum.Algorithm, Value: all[i].Checksum}))
	}
	return out, nil
}
