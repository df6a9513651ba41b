package s3

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3err"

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
	Buckets *buckets.Store
	Keys    Keys
	Region  string
	Domain  string // its subdomains are buckets
	Logger  *slog.Logger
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
	server, err := s3api.New(store{}, noRoot, o.Region, iam{keys: o.Keys}, outcomes{}, nil, nil,
		nil, s3api.WithQuiet(), s3api.WithHostStyle(o.Domain), s3api.WithMiddleware("/", around),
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
	c := &call{Handler: h, ctx: r.Context(), r: r, header: w.Header(),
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
		c.set(string(name), string(value))
	}
	if resp.StatusCode() == http.StatusServiceUnavailable {
		c.set("Retry-After", fault.RetryAfter)
		c.set("Cache-Control", "no-store")
	}
	content := resp.BodyStream()
	if content == nil && r.Method != http.MethodHead {
		content = bytes.NewReader(resp.Body())
		c.set("Content-Length", strconv.Itoa(len(resp.Body())))
	}
	w.WriteHeader(resp.StatusCode())
	if content == nil {
		return
	}
	if _, err := io.Copy(w, content); err != nil && resp.IsBodyStream() {
		panic(http.ErrAbortHandler)
	}
}

// set sets a response header, unless the value is empty. Some clients match names case-sensitively.
func (c *call) set(name, value string) {
	switch name = http.CanonicalHeaderKey(name); {
	case name == "Etag":
		name = "ETag"
	case strings.HasPrefix(name, "X-Amz-"):
		name = strings.ToLower(name)
	}
	if value != "" || strings.HasPrefix(name, "x-amz-meta-") {
		c.header[name] = []string{value}
	}
}

// convert builds the library's request. It parses the headers again, because the library reads
// metadata from their raw text.
func (c *call) convert() s3err.S3Error {
	r, head := c.r, bytes.NewBuffer(make([]byte, 0, 1024))
	c.fast.Init2(connOf(r), nil, true)
	c.fast.SetUserValue(callKey{}, c)
	c.fast.Response.Header.SetNoDefaultContentType(true)

	line, _ := fmt.Fprintf(head, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, r.RequestURI, r.Host)
	_ = r.Header.Write(head) // a buffer does not fail
	if head.WriteString("\r\n"); head.Len()-line > maxHeaderBytes {
		return s3err.GetRequestHeaderSectionTooLargeErr(maxHeaderBytes)
	}
	fast := &c.fast.Request
	if err := fast.Header.Read(bufio.NewReaderSize(head, head.Len())); err != nil {
		return s3err.GetAPIError(s3err.ErrCannotParseHTTPRequest)
	}
	length, err := c.expandForm()
	if err != nil {
		return err
	}
	if length != 0 || r.Method == http.MethodPut {
		fast.SetBodyStream(&c.body, int(length))
	}
	if r.ContentLength < 0 && r.Method == http.MethodPut { // the library insists on a length
		fast.Header.Set("Content-Length", "0")
	}
	return c.unsupported()
}

func connOf(r *http.Request) net.Conn {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	conn := client{from: net.TCPAddrFromAddrPort(from)}
	if r.TLS != nil {
		return secureClient{conn, r.TLS}
	}
	return conn
}

// client is the part of a connection that policy conditions need.
type client struct {
	net.Conn
	from net.Addr
}

func (c client) RemoteAddr() net.Addr          { return c.from }
func (client) SetReadDeadline(time.Time) error { return nil }

type secureClient struct {
	net.Conn
	state *tls.ConnectionState
}

func (secureClient) Handshake() error                       { return nil }
func (c secureClient) ConnectionState() tls.ConnectionState { return *c.state }

// body is the body of a request. It returns S3 errors, because the library would mistake
// io.ErrUnexpectedEOF for the end.
type body struct {
	from io.Reader
	left int64 // bytes up to the limit
	err  s3err.S3Error
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	if b.left -= int64(n); b.left < 0 {
		b.err = errTooLarge()
	} else if err != nil && err != io.EOF {
		b.err = errIncomplete(err)
	}
	if b.err != nil {
		return 0, b.err
	}
	return n, err
}
