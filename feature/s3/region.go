package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"
)

// A router of versitygw accepts signatures for one region. Unless the operator has chosen that,
// each request gets the router of the region in its signature, where all buckets appear to be.

const (
	// DefaultRegion is the region of requests that name none, and the suggestion for new keys.
	DefaultRegion = "us-east-1"
	maxRegions    = 32 // the number of regions whose routers are cached
	maxRegionName = 64
)

// router is versitygw's API for one region.
type router struct {
	app         *fiber.App
	serve       fasthttp.RequestHandler
	controllers controllers.S3ApiController
}

func (h *Handler) newRouter(region string) (router, error) {
	const routerLimit = 2 * maxRequests // never reached; h.limiter counts for all routers
	server, err := s3api.New(routedStore{}, h.noRoot, region, h.iam(), resultRecorder{}, nil, nil,
		nil, s3api.WithQuiet(), s3api.WithHostStyle(h.o.Domain), s3api.WithMiddleware("/", h.limiter),
		s3api.WithMiddleware("/", routeAndAmend), s3api.WithConcurrencyLimiter(routerLimit, routerLimit))
	if err != nil {
		return router{}, fmt.Errorf("set up the S3 API: %w", err)
	}
	// versitygw serves only on sockets of its own, and has no accessor for its router. A proxy to
	// such a socket would copy every byte, and lose the context and the address of the client.
	field := reflect.ValueOf(server).Elem().FieldByName("app")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*fiber.App]() {
		return router{}, errors.New("set up the S3 API: this version of versitygw has no router in app")
	}
	app := (*fiber.App)(field.UnsafePointer())
	if err := allowBackslashes(app); err != nil {
		return router{}, fmt.Errorf("set up the S3 API: %w", err)
	}
	return router{app, app.Handler(), server.Router.Ctrl}, nil
}

// route lets versitygw serve the request.
func (c *call) route() s3err.S3Error {
	r, err := c.routerOfRegion()
	if err != nil {
		return err
	}
	r.serve(&c.fast)
	return c.body.err
}

// routerOfRegion returns the router for the request. A new one takes about a millisecond of CPU
// time, so it needs an existing key, and only one is built at a time.
func (c *call) routerOfRegion() (router, s3err.S3Error) {
	if c.region == c.defaultRegion {
		return c.router, nil
	}
	if r, cached := c.routers.Get(c.region); cached {
		return r, nil
	}
	if _, err := c.iam().GetUserAccount(c.claimedKey); errors.Is(err, auth.ErrNoSuchUser) {
		return router{}, s3err.GetInvalidAccessKeyIdErr(c.claimedKey)
	} else if err != nil {
		return router{}, asS3Error(err)
	}
	c.buildMu.Lock()
	defer c.buildMu.Unlock()
	if r, cached := c.routers.Get(c.region); cached {
		return r, nil
	}
	r, err := c.newRouter(c.region)
	if err != nil {
		return router{}, byStatus(err)
	}
	c.routers.Add(c.region, r)
	return r, nil
}

// adoptRegion moves the request to the region of a credential, KEY/DATE/REGION/s3/aws4_request,
// unless the operator has chosen one. versitygw refuses a malformed credential.
func (c *call) adoptRegion(credential string) {
	parts := strings.SplitN(credential, "/", 4)
	if c.o.Region == "" && len(parts) == 4 && len(parts[2]) <= maxRegionName {
		c.claimedKey, c.region = parts[0], strings.Clone(parts[2])
	}
}

// allowLocation makes versitygw skip the region in the body of CreateBucket, unless the body names
// one and the operator has chosen one. versitygw has checked the signature.
func (c *call) allowLocation() {
	var asked s3response.CreateBucketConfiguration
	_ = xml.Unmarshal(c.fast.Request.Body(), &asked) // versitygw refuses a malformed one
	if c.o.Region == "" || asked.LocationConstraint == nil {
		utils.ContextKeyAnyRegion.Set(c.fiberCtx, true)
	}
}

// retryListBuckets amends the refusal of ListBuckets for its bucket-region, or returns nil. All
// buckets appear to be in every region.
func (c *call) retryListBuckets() controllers.Controller {
	query := c.fast.QueryArgs()
	if !c.isSigned() || c.refusedAs().Code != "InvalidArgument" || !query.Has("bucket-region") {
		return nil
	}
	query.Del("bucket-region")
	return c.controllers.ListBuckets
}
