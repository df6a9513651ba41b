package content

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
)

// serveData serves content that is neither a file nor a directory. Browsers get a preview.
func (cr *contentRequest) serveData(p resolvedPath) error {
	codec := p.cid().Type()
	switch {
	case cr.hasUnknownFormat():
		return cr.unknownFormat()
	case p.inBlock, cr.fallBackToStored(codec):
	case cr.needsConversion(codec):
		return refuse(http.StatusNotAcceptable, "converting to requested format is not supported")
	case cr.format == "" && (codec == cid.DagCBOR || codec == cid.DagJSON) &&
		strings.Contains(cr.r.Header.Get("Accept"), "text/html") && cr.query.Get("download") != "true":
		if !cr.hasSlash() {
			return cr.addSlash()
		}
		cr.cacheControl = ""
		cr.w.Header().Set("Cdn-Cache-Control", "no-store") // programs get data here
		return cr.servePage(p, "DagIndex", func(http.Header) ([]byte, error) {
			block, err := cr.o.Blocks.GetBlock(cr.ctx, p.cid())
			if err != nil {
				return nil, err
			}
			return cr.o.Pages.Preview(cr.ctx, cr.pageLocation(p), block)
		})
	}
	return cr.serveWithBoxo()
}

// serveWithBoxo lets boxo's handler build the whole response. Conditions and ranges are applied
// here, as for files.
func (cr *contentRequest) serveWithBoxo() error {
	if strings.HasPrefix(cr.format, "dag-") {
		if p, err := cr.walk(cr.subpath); err == nil && !p.inBlock &&
			cr.fallBackToStored(p.cid().Type()) {
			return cr.serveSite()
		}
	}
	r := cr.r.WithContext(context.WithValue(cr.ctx, requestKey{}, cr))
	cr.query.Del("uri")
	if cr.query.Has("entity-bytes") && !cr.query.Has("dag-scope") {
		cr.query.Set("dag-scope", "entity")
	}
	r.URL = &url.URL{Path: r.URL.Path, RawQuery: cr.query.Encode()}
	r.Header = http.Header{"Accept": {cr.accept}}
	cr.sent.body = bodyOf(cr.format)
	w := &boxoWriter{cr: cr, header: make(http.Header)}
	cr.boxoHandler.ServeHTTP(w, r)
	w.WriteHeader(http.StatusOK)
	if w.whole != nil {
		return cr.send(&hot.Response{Header: w.header, Body: w.whole.Bytes(), Size: int64(w.whole.Len())},
			false)
	}
	if text := w.header.Get("X-Stream-Error"); text != "" && w.body != nil {
		cr.sent.broken = true
		limits.Abort(cr.ctx, http.StatusBadGateway, errors.New(text))
	}
	return w.err
}

// boxoWriter receives the response of boxo's handler.
type boxoWriter struct {
	cr     *contentRequest
	header http.Header
	begun  bool
	body   io.Writer     // nil: the client gets none
	whole  *bytes.Buffer // buffers a block for a range request
	err    error
}

// Header implements http.ResponseWriter.
func (w *boxoWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *boxoWriter) WriteHeader(status int) {
	cr := w.cr
	h := w.header
	if w.begun {
		if status == http.StatusInternalServerError { // boxo has recovered from a panic
			h.Set("X-Stream-Error", "the handler failed")
		}
		return
	}
	w.begun = true
	if status == http.StatusOK {
		w.complete()
		// Boxo serves the files that package hot cannot read, such as one with a wrong size.
		if cr.origin.OwnHost == "" && runsScripts(h.Get("Content-Type")) {
			cr.enterSandbox()
			h.Set("Cache-Control", cr.cacheControl)
			cr.markSandboxed(h)
		}
		var done bool
		done, w.err = cr.checkConditions(h)
		if done {
			return
		}
		size, ok := parseDigits(h.Get("Content-Length"))
		if w.err = cr.checkAllowance(cmp.Or(size, cr.tarSize)); w.err != nil {
			return
		}
		if ok && size <= largestBlock && cr.r.Method == http.MethodGet && cr.r.Header["Range"] != nil {
			w.whole = new(bytes.Buffer)
			w.body = w.whole
			return
		}
	}
	maps.Copy(cr.w.Header(), h)
	cr.writeHeader(status)
	if cr.r.Method == http.MethodGet || status != http.StatusOK {
		w.body = cr.w
	}
}

// largestBlock is the largest response from boxo's handler that supports ranges.
const largestBlock = 4 << 20

// complete gives a successful response the same kind of header as a file has.
func (w *boxoWriter) complete() {
	cr := w.cr
	h := w.header
	if tag := h.Get("Etag"); !strings.HasSuffix(tag, `"`) { // an IPNS record's Etag is unquoted
		h.Set("Etag", `"`+tag+`"`)
	}
	if cr.aliases != nil {
		h.Set("Cache-Control", cr.cacheControl)
		h.Del("Last-Modified")
	}
	if name := cr.filename(); name != "" {
		kind, _, _ := strings.Cut(h.Get("Content-Disposition"), ";")
		h.Set("Content-Disposition", disposition(kind, name))
	}
	if cr.accept != "" && cr.query.Get("format") != cr.format {
		// Many CDNs ignore Vary, and would send this format to everybody.
		h.Set("Cdn-Cache-Control", "no-store")
	}
}

// Write implements io.Writer. Its error keeps boxo from building an unused archive.
func (w *boxoWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.body == nil {
		return 0, http.ErrBodyNotAllowed
	}
	n, err := w.body.Write(b)
	if err != nil {
		w.cr.sent.broken = true
	}
	return n, err
}

// resolvedBackend is the backend of boxo's handler. It returns the version that the request
// resolved to.
type resolvedBackend struct{ boxo.IPFSBackend }

type requestKey struct{}

// ResolveMutable implements boxo.IPFSBackend.
func (resolvedBackend) ResolveMutable(ctx context.Context,
	_ path.Path) (path.ImmutablePath, time.Duration, time.Time, error) {
	return ctx.Value(requestKey{}).(*contentRequest).target, 0, time.Time{}, nil
}

// GetIPNSRecord implements boxo.IPFSBackend.
func (b resolvedBackend) GetIPNSRecord(ctx context.Context, name cid.Cid) ([]byte, error) {
	record, err := b.IPFSBackend.GetIPNSRecord(ctx, name)
	if errors.Is(err, routing.ErrNotFound) && ctx.Err() == nil {
		err = refuse(http.StatusNotFound, "%w", err)
	}
	return record, err
}
