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
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/utils"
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

// takeBatch takes the list of DeleteObjects away from versitygw, which refuses some valid lists.
// versitygw then refuses the empty list, and deleteBatch serves the request. A malformed or
// oversized list stays, for versitygw's own refusal.
func (c *call) takeBatch() {
	body, batch := c.fast.Request.Body(), s3response.DeleteObjects{}
	if xml.Unmarshal(body, &batch) != nil {
		// Without versitygw's method UnmarshalXML, dates are read in the form of RFC 3339.
		type plainBatch s3response.DeleteObjects
		if xml.Unmarshal(body, (*plainBatch)(&batch)) != nil {
			return
		}
	}
	if len(batch.Objects) <= maxPage {
		c.batch = &batch
		c.fast.Request.SetBodyString("<Delete/>")
	}
}

// deleteBatch is the controller of DeleteObjects. It authorizes each object by itself.
func (c *call) deleteBatch(ctx fiber.Ctx) (*controllers.Response, error) {
	name, asked := c.firstBucket.Name, c.batch.Objects
	refusals, err := auth.VerifyObjectsAccess(ctx, store{},
		auth.AccessOptions{Acl: c.acl(), Acc: c.account(), Bucket: name, Iam: c.iam()}, asked,
		auth.BypassModeForRequest(strings.EqualFold(ctx.Get(bypassHeader), "true")))
	if err != nil {
		return &controllers.Response{}, err
	}
	var allowed types.Delete
	for i, o := range asked {
		if refusals[i] == nil {
			allowed.Objects = append(allowed.Objects, o)
		}
	}
	var out s3response.DeleteResult
	if len(allowed.Objects) > 0 {
		out, err = store{}.DeleteObjects(&c.fast,
			&s3.DeleteObjectsInput{Bucket: &name, Delete: &allowed})
	}
	out = utils.MergeDeleteObjectsResult(asked, refusals, out)
	if c.batch.Quiet {
		out.Deleted = nil
	}
	return &controllers.Response{Data: out}, err
}
