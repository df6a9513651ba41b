package s3

import (
	"errors"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/metrics"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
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
	c.hideAnonymousLock()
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

// amendment returns the controller that replaces versitygw's response, or nil.
func (c *call) amendment() controllers.Controller {
	switch {
	case c.action == metrics.ActionCreateBucket:
		return c.retryCreateBucket()
	case c.failedWith(s3err.ErrAnonymousGetObjectAttributes):
		return c.serveAnonymousAttributes
	case c.action == metrics.ActionListAllMyBuckets:
		return c.retryListBuckets()
	case c.action == metrics.ActionCreateMultipartUpload && c.isSigned() &&
		c.failedWith(s3err.ErrNonEmptyRequestBody):
		return c.createUploadDespiteBody
	case !c.isRouted(): // the signature or the body may be unchecked
		return nil
	case c.routeErr == nil:
		return c.amendSuccess()
	}
	return c.amendRefusal()
}

func (c *call) failedWith(code s3err.ErrorCode) bool {
	return errors.Is(c.routeErr, s3err.GetAPIError(code))
}

// refusedAs returns the error in versitygw's response. It is zero if that is no S3 error.
func (c *call) refusedAs() s3err.APIError {
	if refused, ok := errors.AsType[s3err.S3Error](c.routeErr); ok {
		return refused.BaseError()
	}
	return s3err.APIError{}
}

func (c *call) amendSuccess() controllers.Controller {
	switch documents := c.firstBucket.Documents; {
	case c.action == metrics.ActionGetBucketAcl:
		return c.showACL()
	case c.action == metrics.ActionGetBucketPolicy, // without the statements that the peer adds
		c.action == metrics.ActionGetBucketPolicyStatus && documents[docPolicy] == "":
		return c.showPolicy()
	case c.action == metrics.ActionGetBucketCors && documents[docCORS] == "": // not the cluster's
		return c.showCORS()
	case c.reply != nil:
		return replyWith(c.reply, nil)
	}
	return nil
}

// amendRefusal amends a refusal by versitygw's controller, which may not have authorized the
// request.
func (c *call) amendRefusal() controllers.Controller {
	switch c.action {
	case metrics.ActionGetBucketLifecycleConfiguration, metrics.ActionPutBucketLifecycleConfiguration,
		metrics.ActionDeleteBucketLifecycle:
		if c.failedWith(s3err.ErrNotImplemented) {
			return c.serveSetting(c.lifecycle())
		}
	case metrics.ActionGetBucketEncryption, metrics.ActionPutBucketEncryption,
		metrics.ActionDeleteBucketEncryption, metrics.ActionGetPublicAccessBlock,
		metrics.ActionPutPublicAccessBlock, metrics.ActionDeletePublicAccessBlock:
		if c.failedWith(s3err.ErrNotImplemented) {
			return c.serveSetting(c.privacySetting())
		}
	case metrics.ActionPutBucketAcl:
		if isAboutGrantee(c.routeErr) {
			return c.withBareGrantees(c.controllers.PutBucketAcl)
		}
	case metrics.ActionPutBucketPolicy:
		if c.refusedAs().Code == malformedPolicy {
			return c.retryPutPolicy()
		}
	case metrics.ActionGetBucketCors: // faulty rules can be read
		if c.failedWith(s3err.ErrNoSuchCORSConfiguration) {
			return c.showCORS()
		}
	case metrics.ActionPutBucketCors:
		if c.refusedAs().Code == "InvalidRequest" {
			return c.retryPutCORS()
		}
	case metrics.ActionPutObjectRetention:
		if c.liftsRetention() {
			return c.liftRetention
		}
	case metrics.ActionGetObjectAttributes:
		if c.refusedAs().Code == "AccessDenied" {
			return c.serveAttributes
		}
	case metrics.ActionDeleteObjects:
		if c.failedWith(s3err.ErrMalformedXML) && c.batch != nil {
			return c.deleteBatch
		}
	}
	if c.failedWith(s3err.ErrNotImplemented) {
		return c.absentSetting()
	}
	return nil
}

// retryCreateBucket amends the refusal of a new bucket for its ACL or its region, or returns nil.
// versitygw has checked the signature before it finds either.
func (c *call) retryCreateBucket() controllers.Controller {
	code := c.refusedAs().Code
	elsewhere := code == "InvalidLocationConstraint" || code == "IllegalLocationConstraintException"
	switch {
	case c.failedWith(s3err.ErrInvalidBucketAclWithObjectOwnership) &&
		c.r.Header.Get(ownershipHeader) == "": // an ACL turns ACLs on, unless the request turns them off
		c.fast.Request.Header.Set(ownershipHeader, string(types.ObjectOwnershipBucketOwnerPreferred))
	case !elsewhere && !isAboutGrantee(c.routeErr):
		return nil
	}
	c.allowLocation()
	return c.withBareGrantees(c.controllers.CreateBucket)
}

// createUploadDespiteBody serves a CreateMultipartUpload that has a body. It runs the rest of
// versitygw's route, which has checked the signature.
func (c *call) createUploadDespiteBody(ctx fiber.Ctx) (*controllers.Response, error) {
	if body, hashed := utils.ContextKeyBodyReader.Get(ctx).(io.Reader); hashed {
		if _, err := io.Copy(io.Discard, body); err != nil { // compares it with its signed hash
			return &controllers.Response{}, err
		}
	}
	if err := middlewares.ParseAcl(routedStore{})(ctx); err != nil {
		return &controllers.Response{}, err
	}
	return c.controllers.CreateMultipartUpload(ctx)
}

func replyWith(document any, err error) controllers.Controller {
	return func(fiber.Ctx) (*controllers.Response, error) {
		return &controllers.Response{Data: document}, err
	}
}
