package s3

import (
	"errors"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/metrics"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3log"
)

// resultRecorder records versitygw's result for a request.
type resultRecorder struct{ s3log.AuditLogger }

// Log implements s3log.AuditLogger.
func (resultRecorder) Log(ctx fiber.Ctx, err error, _ []byte, meta s3log.LogMeta) {
	c := callOf(ctx.RequestCtx())
	c.action, c.routeErr = meta.Action, err
}

// routeAndAmend runs versitygw's route of a request, and then amends its response.
func routeAndAmend(ctx fiber.Ctx) error {
	c := callOf(ctx.RequestCtx())
	c.fiberCtx = ctx
	defer c.dropBody()
	if err := ctx.Next(); err != nil {
		return err
	}
	amend := c.amendment()
	if amend == nil {
		return nil
	}
	ctx.Response().ResetBody()
	return controllers.ProcessController(ctx, amend, c.action, &controllers.Services{})
}

// maxDrainBytes bounds the bytes drained from a refused upload. It exceeds the SDKs' default part
// size.
const maxDrainBytes = 16 << 20

// dropBody keeps versitygw from reading the whole body of a refused upload. It drains small
// signed uploads, because boto3 misreads the next response on a connection after a refusal without
// 100 Continue, and balancers keep that connection open.
func (c *call) dropBody() {
	if c.key.ID != "" && c.body.err == nil && c.r.ContentLength != 0 &&
		c.r.ContentLength <= maxDrainBytes {
		_, _ = io.CopyN(io.Discard, c.body.from, maxDrainBytes) // an error changes nothing now
	}
	c.body.from = http.NoBody
}

// amendment returns the controller that replaces versitygw's response, or nil. In all these cases
// versitygw has checked the signature.
func (c *call) amendment() controllers.Controller {
	failedWith := func(code s3err.ErrorCode) bool {
		return errors.Is(c.routeErr, s3err.GetAPIError(code))
	}
	switch c.action {
	case metrics.ActionGetBucketLifecycleConfiguration, metrics.ActionPutBucketLifecycleConfiguration,
		metrics.ActionDeleteBucketLifecycle:
		if failedWith(s3err.ErrNotImplemented) && c.acl().Owner != "" {
			return c.serveSetting(c.lifecycle())
		}
	case metrics.ActionGetBucketEncryption, metrics.ActionPutBucketEncryption,
		metrics.ActionDeleteBucketEncryption, metrics.ActionGetPublicAccessBlock,
		metrics.ActionPutPublicAccessBlock, metrics.ActionDeletePublicAccessBlock:
		if failedWith(s3err.ErrNotImplemented) && c.acl().Owner != "" {
			return c.serveSetting(c.privacySetting())
		}
	case metrics.ActionCreateBucket:
		return c.retryCreateBucket()
	case metrics.ActionPutBucketAcl:
		if isAboutGrantee(c.routeErr) {
			return c.withBareGrantees(c.controllers.PutBucketAcl)
		}
	case metrics.ActionGetBucketPolicy: // without the owner's statement
		if c.routeErr == nil {
			return c.showPolicy()
		}
	case metrics.ActionPutBucketPolicy:
		if refused, ok := errors.AsType[s3err.APIError](c.routeErr); ok &&
			refused.Code == malformedPolicy {
			return c.retryPutPolicy()
		}
	case metrics.ActionGetBucketCors: // faulty rules can be read, and the cluster's cannot
		if failedWith(s3err.ErrNoSuchCORSConfiguration) ||
			c.routeErr == nil && c.firstBucket.Documents[docCORS] == "" {
			return replyWith(getDocument(&c.fast, c.firstBucket.Name, docCORS,
				s3err.ErrNoSuchCORSConfiguration))
		}
	case metrics.ActionGetObjectRetention:
		if c.routeErr == nil {
			return c.renameRetention()
		}
	case metrics.ActionPutObjectRetention:
		if c.liftsRetention() {
			return c.liftRetention
		}
	case metrics.ActionDeleteObjects:
		if c.routeErr == nil {
			return c.dropSuccesses()
		}
	}
	if c.reply != nil && c.routeErr == nil {
		return replyWith(c.reply, nil)
	}
	if c.acl().Owner != "" && failedWith(s3err.ErrNotImplemented) {
		return c.absentSetting()
	}
	return nil
}

// retryCreateBucket amends the refusal of a new bucket for its ACL or its region, or returns nil.
func (c *call) retryCreateBucket() controllers.Controller {
	_, elsewhere := errors.AsType[s3err.InvalidLocationConstraintError](c.routeErr)
	switch {
	case errors.Is(c.routeErr, s3err.GetAPIError(s3err.ErrInvalidBucketAclWithObjectOwnership)) &&
		c.r.Header.Get(ownershipHeader) == "": // an ACL turns ACLs on, unless the request turns them off
		c.fast.Request.Header.Set(ownershipHeader, string(types.ObjectOwnershipBucketOwnerPreferred))
	case !elsewhere && !isAboutGrantee(c.routeErr):
		return nil
	}
	c.dropLocation()
	return c.withBareGrantees(c.controllers.CreateBucket)
}

func replyWith(document any, err error) controllers.Controller {
	return func(fiber.Ctx) (*controllers.Response, error) {
		return &controllers.Response{Data: document}, err
	}
}
