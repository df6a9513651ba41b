package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

func (c *call) deletion(key, version, match *string, modified *time.Time,
	size *int64) *buckets.Deletion {
	return &buckets.Deletion{Key: text(key), Version: text(version),
		Condition: func(o buckets.Object) error {
			if err := c.checkRetentionSeen(o); err != nil && text(version) != "" {
				return err
			}
			if match != nil && !matches(*match, o) {
				return s3err.GetPreconditionFailedErr(s3err.ConditionIfMatch)
			}
			return backend.EvaluateObjectDeletePreconditions(o.ETag, o.Modified(), o.Size,
				backend.ObjectDeletePreconditions{IfMatchLastModTime: modified, IfMatchSize: size})
		}}
}

func deletedObject(d *buckets.Deletion) types.DeletedObject {
	out := types.DeletedObject{Key: &d.Key, VersionId: optional(d.Version), DeleteMarker: new(false)}
	if d.Result.IsMarker() {
		out.DeleteMarker, out.DeleteMarkerVersionId = new(true), new(d.Result.Version())
	}
	return out
}

func (store) DeleteObject(ctx context.Context,
	in *s3.DeleteObjectInput) (*s3.DeleteObjectOutput, error) {
	if err := mayUseVersion(ctx, *in.Bucket, *in.Key, auth.DeleteObjectAction); err != nil {
		return nil, err
	}
	return withBucket(ctx, *in.Bucket,
		func(c *call, b *buckets.Bucket) (*s3.DeleteObjectOutput, error) {
			match := optional(strings.Trim(c.r.Header.Get("If-Match"), `"`))
			d := c.deletion(in.Key, in.VersionId, match, in.IfMatchLastModifiedTime, in.IfMatchSize)
			if err := b.Delete(c.ctx, d); err != nil {
				return nil, err
			}
			if d.Refused != nil {
				return nil, d.Refused
			}
			done := deletedObject(d)
			return &s3.DeleteObjectOutput{DeleteMarker: done.DeleteMarker,
				VersionId: cmp.Or(done.VersionId, done.DeleteMarkerVersionId)}, nil
		})
}

func (store) DeleteObjects(ctx context.Context,
	in *s3.DeleteObjectsInput) (s3response.DeleteResult, error) {
	return withBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) (out s3response.DeleteResult,
		err error) {
		var all []*buckets.Deletion
		for _, o := range in.Delete.Objects {
			if version := text(o.VersionId); version != "" && b.Documents[docPolicy] != "" {
				err := c.mayOnVersion(b, text(o.Key), version, auth.DeleteObjectVersionAction,
					auth.PermissionWrite)
				if err != nil {
					out.Error = append(out.Error,
						s3err.ObjectDeleteError(o.Key, o.VersionId, c.translate(err, b.Name)))
					continue
				}
			}
			all = append(all, c.deletion(o.Key, o.VersionId, o.ETag, o.LastModifiedTime, o.Size))
		}
		if err := b.Delete(c.ctx, all...); err != nil {
			return out, err
		}
		for _, d := range all {
			if d.Refused == nil {
				out.Deleted = append(out.Deleted, deletedObject(d))
			} else {
				out.Error = append(out.Error,
					s3err.ObjectDeleteError(&d.Key, optional(d.Version), c.translate(d.Refused, b.Name)))
			}
		}
		if len(out.Error) > 0 { // the status is 200
			fault.Report(c.ctx, cmp.Or(c.cause,
				fault.Errorf(http.StatusForbidden, "%d objects were not deleted", len(out.Error))))
		}
		return out, nil
	})
}

// deletesNothing reports whether the body of DeleteObjects is an empty list, which versitygw
// refuses.
func (c *call) deletesNothing() bool {
	var asked s3response.DeleteObjects
	return xml.Unmarshal(c.fast.Request.Body(), &asked) == nil && len(asked.Objects) == 0
}
