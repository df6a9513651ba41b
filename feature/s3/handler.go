package s3

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/gofiber/fiber/v3"
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

const (
	maxRequests    = 4096    // concurrent; further ones get SlowDown
	maxHeaderBytes = 8 << 10 // as in S3
	// maxDocument bounds XML and JSON bodies, which versitygw reads into memory.
	maxDocument = 4 << 20
	maxContent  = 5 << 30 // of a single-part object, and of a part
	// maxGathered is the size of the largest content that shares a write with its headers.
	maxGathered = 256 << 10
)

// HandlerOptions configure a Handler. Buckets, Accounts and Logger are required.
type HandlerOptions struct {
	Buckets  *buckets.Store
	Accounts *accounts.Guard
	Region   string   // the only region that clients may sign for; empty: any
	Domain   string   // its subdomains are buckets
	Origins  []string // the websites that may use buckets without CORS rules
	Proxies  Proxies
	Uploads  *upload.Budget
	Traffic  *traffic.Meter
	Logger   *slog.Logger
}

// Handler serves the S3 API.
type Handler struct {
	o             HandlerOptions
	defaultRegion string                     // the region of requests that name none
	router                                   // the router of the default region
	routers       *lru.Cache[string, router] // the routers of other regions
	buildMu       sync.Mutex                 // held while a router is built
	signingKeys   *lru.Cache[signingScope, []byte]
	limiter       fiber.Handler
	meteredReads  *semaphore.Weighted
	noRoot        middlewares.RootUserConfig // credentials that nobody knows
}

// NewHandler returns the handler.
func NewHandler(o HandlerOptions) (h *Handler, err error) {
	o.Domain = strings.ToLower(o.Domain) // versitygw compares it with a host in lower case
	h = &Handler{o: o, defaultRegion: cmp.Or(o.Region, DefaultRegion),
		limiter:      middlewares.RateLimiter(maxRequests, nil, nil),
		meteredReads: semaphore.NewWeighted(maxMeteredReads),
		noRoot:       middlewares.RootUserConfig{Access: rand.Text(), Secret: rand.Text()}}
	h.routers, _ = lru.New[string, router](maxRegions) // fails only if the size is 0
	h.signingKeys, _ = lru.New[signingScope, []byte](maxSigningKeys)
	if h.router, err = h.newRouter(h.defaultRegion); err != nil {
		return nil, err
	}
	return h, nil
}

func (h *Handler) iam() iam { return iam{guard: h.o.Accounts, signingKeys: h.signingKeys} }

// hostBucket returns the bucket in the host name of a request, if it has one. It ignores case, as
// versitygw does when it routes the request.
func (h *Handler) hostBucket(r *http.Request) (name string, ok bool) {
	name, _, ok = strings.Cut(strings.ToLower(r.Host), "."+strings.ToLower(h.o.Domain))
	return name, ok && h.o.Domain != ""
}

// Target returns whether a request is for the "service", a "bucket" or an "object".
func (h *Handler) Target(r *http.Request) string {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if name, ok := h.hostBucket(r); ok {
		bucket, key = name, strings.TrimPrefix(r.URL.Path, "/")
	}
	switch {
	case bucket == "":
		return "service"
	case key == "":
		return "bucket"
	}
	return "object"
}

// ServeHTTP implements http.Handler. Bodies stream in both directions.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// net/http sends this only for a body. Without it, boto3 misreads the connection's next response.
	if r.ContentLength == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		w.WriteHeader(http.StatusContinue)
	}
	c := &call{Handler: h, ctx: asAnonymous(r.Context()), w: w, r: r, header: w.Header(),
		region: h.defaultRegion, body: body{from: r.Body, left: maxDocument}}
	c.ctx = c.auditContext(authz.Anybody, accounts.KindAnybody) // until admit finds a key
	defer c.releaseMemory()
	defer c.releaseMeteredPlace()
	err := c.convert()
	if err == nil {
		err = c.route()
	} else {
		c.allowOrigin()
	}
	resp := &c.fast.Response
	defer resp.Reset() // closes the content
	if err != nil {
		resp.SetStatusCode(err.StatusCode())
		resp.Header.SetContentType(fiber.MIMEApplicationXML)
		id, host := cmp.Or(c.header.Get(request.Header), utils.NewS3RequestID()), utils.NewS3HostID()
		resp.Header.Set(utils.HeaderAmzRequestID, id)
		resp.Header.Set(utils.HeaderAmzID2, host)
		resp.SetBody(err.XMLBody(id, host))
	}
	for name, value := range resp.Header.All() {
		c.setHeader(string(name), string(value))
	}
	if resp.StatusCode() >= http.StatusBadRequest {
		fault.Report(r.Context(), c.cause)
	}
	if resp.StatusCode() == http.StatusServiceUnavailable {
		c.setHeader("Retry-After", fault.RetryAfter)
		c.setHeader("Cache-Control", "no-store")
	}
	content := resp.BodyStream()
	if content == nil && r.Method != http.MethodHead {
		content = bytes.NewReader(resp.Body())
		c.setHeader("Content-Length", strconv.Itoa(len(resp.Body())))
	}
	if resp.IsBodyStream() && c.key.ID != "" {
		httpserver.AllowPauses(r.Context(), httpserver.Pauses{Reading: httpserver.Forever})
	}
	if length := resp.Header.ContentLength(); 0 < length && length <= maxGathered {
		httpserver.Gather(r)
	}
	c.send(content)
}

// send writes the response, with content that may be nil. It aborts an incomplete one.
func (c *call) send(content io.Reader) {
	w, resp, metered := c.w, &c.fast.Response, c.meteredResponse()
	if metered != nil {
		defer metered.End()
		w = metered
	}
	w.WriteHeader(resp.StatusCode())
	var err error
	if content != nil {
		_, err = io.Copy(w, content)
	}
	if metered != nil {
		metered.Finish()
	}
	if err != nil && resp.IsBodyStream() {
		panic(http.ErrAbortHandler)
	}
}

// setHeader sets a response header, unless the value is empty. Some clients match names
// case-sensitively.
func (c *call) setHeader(name, value string) {
	switch {
	case strings.EqualFold(name, "ETag"):
		name = "ETag"
	case isAmz(name):
		name = strings.ToLower(name)
	default:
		name = http.CanonicalHeaderKey(name)
	}
	if value != "" || strings.HasPrefix(name, "x-amz-meta-") {
		c.header[name] = []string{value}
	}
}
