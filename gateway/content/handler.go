// Package content handles requests for content paths. It serves files, directories and websites
// itself, and leaves blocks, CARs, TARs, IPNS records and structured data to boxo's handler.
//
// A request resolves its name once, so all parts of a response come from one version. Every path
// and block on the way is checked against the denylists. A response for a file is the same with and
// without the cache, because one function sends both.
//
// Start reading at visit.serve.
package content

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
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
	"github.com/underlay/underlay/internal/webget"
)

// Options configure a handler. Only Entries and Fixed may be zero. Blocks, Backend, Near and Cache
// must refuse the blocks and names that Policy denies.
type Options struct {
	Config  boxo.Config // must allow all formats for all hosts; see Origin.Trustless
	Blocks  blockservice.BlockService
	Backend boxo.IPFSBackend // reads Blocks
	Near    boxo.IPFSBackend // reads the blocks that count as cached
	Cache   *hot.Cache
	Policy  *policy.Policy
	Pages   *pages.Pages
	Metrics prometheus.Registerer // for the metrics of kubo's gateway

	Names     Names
	ForBlocks func(context.Context) context.Context // prepares a context for reading blocks
	// WithoutGateways marks a context whose blocks must not be requested from other gateways.
	WithoutGateways func(context.Context) context.Context
	// GoOn runs a fetch after its request has timed out, like limits.Options.GoOn.
	GoOn func(r *http.Request, key string, fetch func(context.Context, http.ResponseWriter))

	Entries int         // on one page of a listing; 0: 10,000
	Fixed   http.Header // the operator's headers, which websites cannot replace
}

// Handler serves content. Any goroutine may call its methods.
type Handler struct {
	o      Options
	dag    ipld.DAGService
	meter  *meter
	others http.Handler        // boxo's
	memory *semaphore.Weighted // bytes for the entries of all running listings and ZIP files

	resolutions *otter.Cache[string, *resolution] // by address
	unmetered   *Handler                          // for the fetches that go on after their requests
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
	h.unmetered = h.with(unread)
	h.unmetered.o.Cache = o.Cache.ForBackground()
	return h.with(m), nil
}

// with returns a copy of the handler that counts its requests in m.
func (h Handler) with(m *meter) *Handler {
	h.o.Config.MetricsRegistry = prometheus.NewRegistry() // never read: m counts boxo's requests too
	h.meter = m
	h.others = boxo.NewHandler(h.o.Config, resolved{timedBackend{h.o.Backend, m}})
	return &h
}

// ServeCached serves a request for the file at a content path if its response is cached and its
// first bytes are on this peer. A name must have been resolved since the last change of the names.
// Otherwise it writes nothing and returns false. New denials empty the cache.
func (h *Handler) ServeCached(w http.ResponseWriter, r *http.Request, contentPath string,
	origin Origin) bool {
	if !reads(r) || origin.Trustless || r.Header["Service-Worker"] != nil ||
		r.Header[cachetag.CheckHeader] != nil { // its answer needs the whole response header
		return false
	}
	v := visit{Handler: h, w: w, r: r, ctx: h.o.ForBlocks(r.Context()), origin: origin}
	if v.parse() != nil || !v.wantsFile() {
		return false
	}
	if !strings.HasPrefix(contentPath, "/ipfs/") {
		named := h.recall(contentPath)
		if named == nil {
			return false
		}
		v.use(named)
	}
	key := v.key()
	key.Path = contentPath
	a, ok := h.o.Cache.Answer(key)
	if !ok {
		return false
	}
	began := time.Now()
	v.markPreview()
	if v.sendFile(a, true) != nil {
		return false
	}
	if v.timedOut {
		v.goOn(contentPath)
	}
	series := h.meter.of(contentPath)
	series.requests[v.format]().Inc()
	h.meter.answered(series, v.sent, began)
	return true
}

// Serve handles a request whose URL has a content path. Errors are written as by http.Error.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, origin Origin) {
	if v := h.respond(r.Context(), w, r, origin); limits.Stalled(r.Context()) {
		v.goOn(r.URL.Path)
	}
}

func (h *Handler) respond(ctx context.Context, w http.ResponseWriter, r *http.Request,
	origin Origin) *visit {
	began := time.Now()
	h.meter.running.Inc()
	defer h.meter.running.Dec()
	v := &visit{Handler: h, w: w, r: r, origin: origin, generation: h.o.Cache.Generation(),
		ctx: blockservice.ContextWithSession(h.o.ForBlocks(ctx), h.o.Blocks)}
	defer func() { h.memory.Release(v.held) }()
	v.tags = cachetag.NewSet(w.Header())
	v.tags.AddPath(r.URL.Path)
	v.tags.Write()
	if err := v.serve(); err != nil {
		if why, ok := errors.AsType[*pages.Cause](err); ok {
			pages.Explain(w, why)
		}
		v.sent.status = statusOf(err)
		http.Error(w, err.Error(), v.sent.status)
	}
	h.meter.answered(h.meter.of(r.URL.Path), v.sent, began)
	return v
}

// serve handles the request, or returns an error with nothing written.
func (v *visit) serve() error {
	if !reads(v.r) {
		v.w.Header().Set("Allow", "GET, HEAD, OPTIONS")
		return refuse(http.StatusMethodNotAllowed, "Method %s not allowed: read only access", v.r.Method)
	}
	if to, status := v.canonical(); to != "" {
		return v.redirect(to, status)
	}
	if err := v.check(); err != nil {
		return err
	}
	if v.format == "ipns-record" {
		return v.otherFormat()
	}
	// Other requests share their loads with visitors, so the header must not affect them.
	if v.wantsBlock() && webget.FromPeer(v.r.Header) {
		v.ctx = v.o.WithoutGateways(v.ctx)
	}
	err := v.resolve()
	if strings.Contains(v.r.Header.Get("Cache-Control"), "only-if-cached") &&
		(err != nil || !v.isNear()) {
		return refuse(http.StatusPreconditionFailed, "%q not in local datastore", v.path)
	}
	if err != nil {
		return fmt.Errorf("failed to resolve %s: %w", v.path, err)
	}
	if v.origin.HeldOnly && !v.isNear() {
		return refuse(http.StatusNotFound, "the cluster does not hold %s", v.path)
	}
	if !v.wantsFile() {
		p, err := v.walk(v.below)
		if err == nil {
			err = v.checkArchive(p)
		}
		// A CAR proves that a path is missing, so that is not an error here.
		if err != nil && statusOf(err) != http.StatusNotFound {
			return err
		}
		if v.isArchiveOf(p) {
			v.tagArchive()
		}
		return v.otherFormat()
	}
	if v.path.Mutable() {
		if a, ok := v.o.Cache.Answer(v.key()); ok {
			return v.sendFile(a, false)
		}
	} else if tag := v.r.Header.Get("If-None-Match"); tag != "" && !v.hasSlash() && !v.wantsZIP() {
		// A file that the client has cached need not be fetched.
		began := time.Now()
		p, err := v.walk(v.below)
		v.meter.called("ResolvePath", began, err)
		if err == nil && tag == `"`+p.cid().String()+`"` {
			_, err = v.conditions(p.header())
			return err
		}
	}
	return v.site()
}

// canonical returns the canonical address for a path with a repeated namespace or an old-style key.
func (v *visit) canonical() (to string, status int) {
	parts := strings.Split(v.r.URL.Path, "/")
	switch {
	case v.origin.Own != "":
	case parts[1] == "ipfs" && (parts[2] == "ipfs" || parts[2] == "ipns") && len(parts) > 3:
		return pages.Escape(strings.TrimPrefix(v.r.URL.Path, "/ipfs")), http.StatusMovedPermanently
	case parts[1] == "ipns":
		if name, err := ipns.NameFromString(parts[2]); err == nil && name.String() != parts[2] {
			parts[2] = name.String()
			return pages.Escape(strings.Join(parts, "/")), http.StatusFound
		}
	}
	return "", 0
}

// check parses the request, and refuses it if it can do so without a lookup.
func (v *visit) check() (err error) {
	v.path, err = path.NewPath(v.r.URL.Path)
	if err != nil {
		return refuse(http.StatusBadRequest, "%w", err)
	}
	if slices.Contains(strings.Split(v.r.URL.Path, "/"), "..") { // it was encoded
		return refuse(http.StatusBadRequest, "the path %q leaves its directory", v.r.URL.Path)
	}
	v.below = v.path.Segments()[2:]
	v.locate(v.w.Header())
	if err := v.parse(); err != nil {
		return err
	}
	v.meter.of(v.r.URL.Path).requests[v.format]().Inc()
	if v.r.Header.Get("Service-Worker") == "script" && len(v.below) == 0 && !v.hasSlash() {
		// The worker would control all content of this origin.
		return refuse(http.StatusBadRequest,
			"navigator.serviceWorker: registration is not allowed for this scope")
	}
	if v.origin.Trustless && !v.isVerifiable() {
		return refuse(http.StatusNotAcceptable, "only trustless requests are accepted on this gateway")
	}
	return nil
}

// isVerifiable reports whether the client can verify the response.
func (v *visit) isVerifiable() bool {
	if v.path.Mutable() {
		_, err := ipns.NameFromString(v.path.Segments()[1])
		return err == nil && v.format == "ipns-record" && len(v.below) == 0
	}
	return v.format == "car" || v.format == "raw" && len(v.below) == 0
}

// resolve finds the version that the request gets, and how long caches may keep it.
func (v *visit) resolve() error {
	defer v.tags.Write()
	var revision uint64
	ctx := v.ctx
	if v.path.Mutable() {
		ctx = policy.WithTrace(ctx, v.tags.AddPath)
		revision, _ = v.o.Names.Revision() // first, so that a concurrent change outdates the result
	}
	began := time.Now()
	target, ttl, _, err := v.o.Backend.ResolveMutable(ctx, v.path)
	if v.path.Mutable() {
		v.meter.called("ResolveMutable", began, err)
	}
	address := v.path.Segments()[1]
	_, inDNS := errors.AsType[*net.DNSError](err)
	switch _, denied := errors.AsType[*policy.Denied](err); {
	case err != nil && v.ctx.Err() != nil:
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
	v.target = target
	v.root = all[:max(2, len(all)-len(v.below))]
	v.caching = forEver
	if !v.path.Mutable() {
		return nil
	}
	named, err := v.newResolution(address, ttl)
	if err != nil { // its headers and the rules for its other addresses would not apply
		return refuse(http.StatusServiceUnavailable, "%w", err)
	}
	v.use(named)
	for _, alias := range v.aliases {
		v.tags.AddName(alias)
	}
	v.markPreview()
	v.remember(named, revision, ttl)
	return v.allowed(v.below)
}

// isNear reports whether the cluster holds the path and the first block at its end. Clients see all
// peers as one gateway, so that counts as cached.
func (v *visit) isNear() bool {
	defer v.meter.called("IsCached", time.Now(), nil)
	_, first, err := v.o.Near.GetBlock(v.o.ForBlocks(v.r.Context()), v.target)
	return err == nil && first.Close() == nil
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
