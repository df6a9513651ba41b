package s3

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"reflect"
	"strconv"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/middlewares"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

const (
	maxRequests    = 4096    // concurrent; further ones get SlowDown
	maxHeaderBytes = 8 << 10 // as in S3
	// maxDocument bounds XML and JSON bodies, which the library reads into memory.
	maxDocument = 4 << 20
	maxContent  = 5 << 30 // of a single-part object, and of a part
)

// HandlerOptions configure a Handler. All are required, except Domain.
type HandlerOptions struct {
	Buckets  *buckets.Store
	Accounts *accounts.Guard
	Region   string
	Domain   string // its subdomains are buckets
	Logger   *slog.Logger
}

// Handler serves the S3 API.
type Handler struct {
	o           HandlerOptions
	route       fasthttp.RequestHandler
	controllers controllers.S3ApiController
}

// NewHandler returns the handler.
func NewHandler(o HandlerOptions) (*Handler, error) {
	h := &Handler{o: o}
	noRoot := middlewares.RootUserConfig{Access: rand.Text(), Secret: rand.Text()}
	server, err := s3api.New(store{}, noRoot, o.Region, iam{guard: o.Accounts}, resultRecorder{}, nil,
		nil,
		nil, s3api.WithQuiet(), s3api.WithHostStyle(o.Domain), s3api.WithMiddleware("/", routeAndAmend),
		s3api.WithConcurrencyLimiter(maxRequests, maxRequests))
	if err != nil {
		return nil, fmt.Errorf("set up the S3 API: %w", err)
	}
	// The library serves only on sockets of its own, and has no accessor for its router. A proxy to
	// such a socket would copy every byte, and lose the context and the address of the client.
	app := reflect.ValueOf(server).Elem().FieldByName("app")
	if !app.IsValid() || app.Type() != reflect.TypeFor[*fiber.App]() {
		return nil, errors.New("set up the S3 API: this version of versitygw has no router in app")
	}
	h.route, h.controllers = (*fiber.App)(app.UnsafePointer()).Handler(), server.Router.Ctrl
	return h, nil
}

// hostBucket returns the bucket in the host name of a request, if it has one.
func (h *Handler) hostBucket(r *http.Request) (name string, ok bool) {
	name, _, ok = strings.Cut(r.Host, "."+h.o.Domain)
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
	c := &call{Handler: h, ctx: asVisitor(r.Context()), r: r, header: w.Header(),
		body: body{from: upload.Guard(w, r.Body, upload.Stall), left: maxDocument}}
	c.ctx = c.audited(consensus.Anybody, accounts.KindAnybody) // until admit finds a key
	err := c.upgradeSignature()
	if err == nil {
		err = c.convert()
	}
	if err == nil {
		h.route(&c.fast)
		err = c.body.err
	}
	resp := &c.fast.Response
	defer resp.Reset() // closes the content
	if err != nil {
		resp.SetStatusCode(err.StatusCode())
		resp.Header.SetContentType(fiber.MIMEApplicationXML)
		resp.SetBody(err.XMLBody(c.header.Get(request.Header), ""))
	}
	for name, value := range resp.Header.All() {
		c.setHeader(string(name), string(value))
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
	w.WriteHeader(resp.StatusCode())
	if content == nil {
		return
	}
	if _, err := io.Copy(w, content); err != nil && resp.IsBodyStream() {
		panic(http.ErrAbortHandler)
	}
}

// setHeader sets a response header, unless the value is empty. Some clients match names
// case-sensitively.
func (c *call) setHeader(name, value string) {
	name = http.CanonicalHeaderKey(name)
	switch {
	case name == "Etag":
		name = "ETag"
	case strings.HasPrefix(name, "X-Amz-"):
		name = strings.ToLower(name)
	}
	if value != "" || strings.HasPrefix(name, "x-amz-meta-") {
		c.header[name] = []string{value}
	}
}
