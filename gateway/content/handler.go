// Package content handles requests for content paths. It serves files, directories and websites
// itself, and leaves blocks, CARs, TARs, IPNS records and structured data to boxo's handler.
//
// A request resolves its name once, so all parts of a response come from one version. Every path
// and block on the way is checked against the denylists. A response for a file is the same with and
// without the cache, because one function sends both.
//
// Start reading at contentRequest.serve.
package content

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockservice"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/maypok86/otter/v2"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/internal/webget"
)

// Options configure a handler. Only Admit, PageSize and FixedHeaders may be zero. Blocks, both
// backends and Cache must refuse the blocks and names that Policy denies.
type Options struct {
	Config         boxo.Config // must allow all formats for all hosts; see Origin.Trustless
	Blocks         blockservice.BlockService
	ReadAhead      *readahead.Service // supplies Blocks
	Backend        boxo.IPFSBackend   // reads Blocks
	ClusterBackend boxo.IPFSBackend   // reads the blocks that count as cached
	Cache          *hot.Cache
	Policy         *policy.Policy
	Pages          *pages.Pages
	Metrics        prometheus.Registerer // for the metrics of kubo's gateway

	// MaxNameTTL, if positive, limits how long caches may keep the responses under any name.
	MaxNameTTL time.Duration

	// Admit decides whether a request gets a root, or returns its refusal; nil: all requests do.
	Admit func(*http.Request, Root) (Admission, error)
	// IsPin reports whether a root is certainly a pin.
	IsPin func(context.Context, Root) bool

	Names     Names
	ForBlocks func(context.Context) context.Context // prepares a context for reading blocks
	// WithoutGateways marks a context whose blocks must not be requested from other gateways.
	WithoutGateways func(context.Context) context.Context
	// Prefetch runs a fetch after its request has timed out, like limits.Options.Prefetch.
	Prefetch func(r *http.Request, key string, fetch func(context.Context, http.ResponseWriter))

	PageSize     int         // on one page of a listing; 0: 10,000
	FixedHeaders http.Header // the operator's headers, which websites cannot replace
}

// Handler serves content. Any goroutine may call its methods.
type Handler struct {
	o           Options
	dag         ipld.DAGService
	meter       *meter
	boxoHandler http.Handler        // boxo's
	memory      *semaphore.Weighted // bytes for the entries of all running listings and ZIP files

	resolutions *otter.Cache[string, *resolution] // by address
	unmetered   *Handler                          // for the fetches that continue after their requests
}

// New returns a handler. It fails if Options.Metrics has other metrics with the same names.
func New(o Options) (*Handler, error) {
	m, err := newMeter(o.Metrics)
	if err != nil {
		return nil, err
	}
	unread, err := newMeter(prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	h := Handler{o: o, dag: merkledag.NewDAGService(o.Blocks),
		memory: semaphore.NewWeighted(entriesMemory), resolutions: newResolutions()}
	h.unmetered = h.withMeter(unread)
	h.unmetered.o.Cache = o.Cache.ForBackground()
	return h.withMeter(m), nil
}

// withMeter returns a copy of the handler that counts its requests in m.
func (h Handler) withMeter(m *meter) *Handler {
	h.o.Config.MetricsRegistry = prometheus.NewRegistry() // never read: m counts boxo's requests too
	h.meter = m
	h.boxoHandler = boxo.NewHandler(h.o.Config, resolvedBackend{timedBackend{h.o.Backend, m}})
	return &h
}

// ServeCached serves a request for the file at a content path if its response is cached and its
// first bytes are on this peer. A name must have been resolved since the last change of the names.
// Otherwise it writes nothing and returns false. New denials empty the cache.
func (h *Handler) ServeCached(w http.ResponseWriter, r *http.Request, contentPath string,
	origin Origin) bool {
	if !isGetOrHead(r) || origin.Trustless || r.Header["Service-Worker"] != nil ||
		r.Header[cachetag.CheckHeader] != nil { // its response needs the whole response header
		return false
	}
	cr := contentRequest{Handler: h, w: w, r: r, ctx: h.o.ForBlocks(r.Context()), origin: origin}
	if cr.parse() != nil || !cr.wantsFile() {
		return false
	}
	if !strings.HasPrefix(contentPath, "/ipfs/") {
		named := h.cachedResolution(contentPath)
		if named == nil {
			return false
		}
		cr.useResolution(named)
	}
	key := cr.key()
	key.Path = contentPath
	a, ok := h.o.Cache.Response(key)
	if !ok || cr.admitCached(contentPath) != nil { // Serve refuses, once this peer has caught up
		return false
	}
	began := time.Now()
	cr.markPreview()
	if cr.sendFile(a, true) != nil {
		return false
	}
	if cr.timedOut {
		cr.prefetch(contentPath)
	}
	series := h.meter.seriesFor(contentPath)
	series.requests[cr.format]().Inc()
	h.meter.observeResponse(series, cr.sent, began)
	return true
}

// Serve handles a request whose URL has a content path without empty or dot segments. Errors are
// written as by http.Error.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, origin Origin) {
	if cr := h.respond(r.Context(), w, r, origin); limits.Stalled(r.Context()) {
		cr.prefetch(r.URL.Path)
	}
}

func (h *Handler) respond(ctx context.Context, w http.ResponseWriter, r *http.Request,
	origin Origin) *contentRequest {
	began := time.Now()
	h.meter.running.Inc()
	defer h.meter.running.Dec()
	cr := &contentRequest{Handler: h, w: w, r: r, origin: origin, generation: h.o.Cache.Generation(),
		ctx: blockservice.ContextWithSession(h.o.ForBlocks(ctx), h.o.Blocks)}
	defer func() { h.memory.Release(cr.reserved) }()
	cr.tags = cachetag.NewSet(w.Header())
	cr.tags.AddPath(r.URL.Path)
	cr.tags.Write()
	if err := cr.serve(); err != nil {
		if why, ok := errors.AsType[*pages.Cause](err); ok {
			pages.Explain(w, why)
		}
		cr.sent.status = statusOf(err)
		http.Error(w, err.Error(), cr.sent.status)
	} else if cr.hook != nil {
		cr.hook.Apply()
	}
	h.meter.observeResponse(h.meter.seriesFor(r.URL.Path), cr.sent, began)
	return cr
}

// serve handles the request, or returns an error with nothing written.
func (cr *contentRequest) serve() error {
	if !isGetOrHead(cr.r) {
		cr.w.Header().Set("Allow", "GET, HEAD, OPTIONS")
		return refuse(http.StatusMethodNotAllowed, "Method %s not allowed: read only access", cr.r.Method)
	}
	if to, status := cr.canonical(); to != "" {
		return cr.redirect(to, status)
	}
	if err := cr.check(); err != nil {
		return err
	}
	if cr.format == "ipns-record" {
		return cr.serveRecord()
	}
	// Other requests share their loads with visitors, so the header must not affect them.
	if cr.wantsBlock() && webget.FromPeer(cr.r.Header) {
		cr.ctx = cr.o.WithoutGateways(cr.ctx)
	}
	if err := cr.findRoot(); err != nil {
		return err
	}
	if !cr.wantsFile() {
		p, err := cr.walk(cr.subpath)
		if err == nil {
			err = cr.checkArchive(p)
		}
		// A CAR proves that a path is missing, so that is not an error here.
		if err != nil && statusOf(err) != http.StatusNotFound {
			return err
		}
		if cr.isArchiveOf(p) {
			cr.tagArchive()
			if err == nil && !p.inBlock && cr.r.Method == http.MethodGet {
				defer cr.readAhead(p).Close()
			}
		}
		return cr.serveWithBoxo()
	}
	if cr.path.Mutable() {
		if a, ok := cr.o.Cache.Response(cr.key()); ok {
			return cr.sendFile(a, false)
		}
	} else if tag := cr.r.Header.Get("If-None-Match"); tag != "" && !cr.hasSlash() &&
		!cr.wantsZIP() && !cr.mayBeSandboxed() {
		// A file that the client has cached need not be fetched.
		began := time.Now()
		p, err := cr.walk(cr.subpath)
		cr.meter.observeCall("ResolvePath", began, err)
		if err == nil && tag == `"`+p.cid().String()+`"` {
			_, err = cr.checkConditions(p.header())
			return err
		}
	}
	return cr.serveSite()
}

// canonical returns the canonical address for a path with a repeated namespace or an old-style key.
func (cr *contentRequest) canonical() (to string, status int) {
	parts := strings.Split(cr.r.URL.Path, "/")
	switch {
	case cr.origin.OwnHost != "":
	case parts[1] == "ipfs" && (parts[2] == "ipfs" || parts[2] == "ipns") && len(parts) > 3:
		return pages.Escape(strings.TrimPrefix(cr.r.URL.Path, "/ipfs")), http.StatusMovedPermanently
	case parts[1] == "ipns":
		if name, err := ipns.NameFromString(parts[2]); err == nil && name.String() != parts[2] {
			parts[2] = name.String()
			return pages.Escape(strings.Join(parts, "/")), http.StatusFound
		}
	}
	return "", 0
}

// check parses the request, and refuses it if it can do so without a lookup.
func (cr *contentRequest) check() (err error) {
	cr.path, err = path.NewPath(cr.r.URL.Path)
	if err != nil {
		return refuse(http.StatusBadRequest, "%w", err)
	}
	cr.subpath = cr.path.Segments()[2:]
	cr.setPathHeaders(cr.w.Header())
	if err := cr.parse(); err != nil {
		return err
	}
	cr.meter.seriesFor(cr.r.URL.Path).requests[cr.format]().Inc()
	if cr.r.Header.Get("Service-Worker") == "script" && len(cr.subpath) == 0 && !cr.hasSlash() {
		// The worker would control all content of this origin.
		return refuse(http.StatusBadRequest,
			"navigator.serviceWorker: registration is not allowed for this scope")
	}
	if cr.origin.Trustless && !cr.isVerifiable() {
		return refuse(http.StatusNotAcceptable, "only trustless requests are accepted on this gateway")
	}
	return nil
}

// isVerifiable reports whether the client can verify the response.
func (cr *contentRequest) isVerifiable() bool {
	if cr.path.Mutable() {
		_, err := ipns.NameFromString(cr.path.Segments()[1])
		return err == nil && cr.format == "ipns-record" && len(cr.subpath) == 0
	}
	return cr.format == "car" || cr.format == "raw" && len(cr.subpath) == 0
}

// resolve finds the version that the request gets, and how long caches may keep it.
func (cr *contentRequest) resolve() error {
	defer cr.tags.Write()
	var revision uint64
	ctx := cr.ctx
	if cr.path.Mutable() {
		ctx = policy.WithTrace(ctx, cr.tags.AddPath)
		revision, _ = cr.o.Names.Revision() // first, so that a concurrent change outdates the result
	}
	began := time.Now()
	target, ttl, _, err := cr.o.Backend.ResolveMutable(ctx, cr.path)
	if cr.path.Mutable() {
		cr.meter.observeCall("ResolveMutable", began, err)
	}
	address := cr.path.Segments()[1]
	_, inDNS := errors.AsType[*net.DNSError](err)
	switch _, denied := errors.AsType[*policy.Denied](err); {
	case err != nil && cr.ctx.Err() != nil:
		return err
	case errors.Is(err, namesys.ErrResolveFailed), errors.Is(err, routing.ErrNotFound),
		inDNS && !strings.Contains(address, "."): // a label, which need not exist in DNS
		return pages.Unpublished(err)
	case !denied && statusOf(err) == http.StatusGone:
		return pages.TakenDown(err)
	case err != nil:
		return err
	}
	all := target.Segments()
	cr.target = target
	cr.root = all[:max(2, len(all)-len(cr.subpath))]
	cr.cacheControl = cacheForever
	if !cr.path.Mutable() {
		return nil
	}
	named, err := cr.newResolution(address, ttl)
	if err != nil { // its headers and the rules for its other addresses would not apply
		return refuse(http.StatusServiceUnavailable, "%w", err)
	}
	cr.useResolution(named)
	for _, alias := range cr.aliases {
		cr.tags.AddName(alias)
	}
	cr.markPreview()
	cr.cacheResolution(named, revision, ttl)
	return cr.checkDenied(cr.subpath)
}

func refuse(status int, format string, args ...any) error {
	return boxo.NewErrorStatusCode(fmt.Errorf(format, args...), status)
}

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	if status := httperr.Status(err); status != 0 {
		return status
	}
	if known, ok := errors.AsType[*boxo.ErrorStatusCode](err); ok {
		return known.StatusCode
	}
	switch {
	case ipld.IsNotFound(err):
		return http.StatusNotFound
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}
