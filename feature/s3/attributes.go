package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// attributes is versitygw's document with all elements of the list of parts, also empty ones.
type attributes struct {
	XMLName xml.Name `xml:"GetObjectAttributesResponse"`
	s3response.GetObjectAttributesResponse
	ObjectParts *countedParts `xml:"ObjectParts"`
}

type countedParts struct {
	PartNumberMarker     int                `xml:"PartNumberMarker"`
	NextPartNumberMarker int                `xml:"NextPartNumberMarker"`
	MaxParts             int                `xml:"MaxParts"`
	IsTruncated          bool               `xml:"IsTruncated"`
	Parts                []types.ObjectPart `xml:"Part"`
	PartsCount           int                `xml:"PartsCount"`
}

// GetObjectAttributes returns nothing to versitygw, because its own document replaces that.
func (store) GetObjectAttributes(ctx context.Context, in *s3.GetObjectAttributesInput) (
	none s3response.GetObjectAttributesResponse, err error) {
	return none, onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (err error) {
		c.reply, err = c.attributesOf(b, in)
		return err
	})
}

// serveAnonymousAttributes serves a request that versitygw refuses whatever the policy says.
func (c *call) serveAnonymousAttributes(ctx fiber.Ctx) (*controllers.Response, error) {
	utils.ContextKeyPublicBucket.Set(ctx, true)
	if err := middlewares.ParseAcl(routedStore{})(ctx); err != nil {
		return &controllers.Response{}, err
	}
	err := mayUseVersion(&c.fast, c.firstBucket.Name, c.objectKey(), auth.GetObjectAttributesAction)
	if err == nil && c.firstBucket.Documents[docPolicy] != "" {
		err = c.checkConditionKeys()
	}
	if err != nil {
		return &controllers.Response{}, err
	}
	out, err := c.serveAttributes(ctx)
	if errors.Is(err, s3err.GetAPIError(s3err.ErrAccessDenied)) {
		return out, c.routeErr // it says that a key is missing
	}
	return out, err
}

// serveAttributes serves a request that may read the attributes. versitygw also demands the right
// to read the content.
func (c *call) serveAttributes(ctx fiber.Ctx) (*controllers.Response, error) {
	action := auth.GetObjectAttributesAction
	if c.query("versionId") != "" {
		action = auth.GetObjectVersionAttributesAction
	}
	if err := c.authorize(c.firstBucket, c.objectKey(), action, auth.PermissionRead); err != nil {
		return &controllers.Response{}, err
	}
	if !c.isAnonymous() { // the controller skips the authorization of a public request
		utils.ContextKeyPublicBucket.Set(ctx, true)
		defer utils.ContextKeyPublicBucket.Delete(ctx)
	}
	out, err := c.controllers.GetObjectAttributes(ctx)
	if err == nil {
		out.Data = c.reply
	}
	return out, err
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
