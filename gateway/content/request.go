package content

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/cachetag"
)

// Values of Cache-Control.
const (
	cacheForever  = "public, max-age=29030400, immutable"
	cacheForAWeek = "public, max-age=604800, stale-while-revalidate=2678400" // listings under a CID
	// CacheUntilChanged is for a published name. Browsers revalidate each of its files, so they never
	// mix files of two versions.
	CacheUntilChanged = "public, max-age=0, s-maxage=10, must-revalidate"
	unknownTTL        = time.Minute // for a DNSLink whose TTL the resolver does not report
)

// Origin describes the host of a request.
type Origin struct {
	// OwnHost is set if the host serves only this content. It is the subdomain gateway's host or the
	// website's.
	OwnHost   string
	Subdomain bool
	Trustless bool // the host serves only what clients can verify
	HeldOnly  bool // content outside the cluster gets 404, without a search
}

// contentRequest is the state of one request for a content path.
type contentRequest struct {
	*Handler
	w          http.ResponseWriter
	r          *http.Request
	ctx        context.Context
	origin     Origin
	generation uint64 // of the cache, before anything was read
	uncached   bool   // the response depends on more than its key, so the cache must not keep it
	reserved   int64  // share of Handler.memory
	tarSize    int64  // estimated; 0 for other formats
	sent       outcome
	timedOut   bool // a later block of the file has not arrived in time
	sandboxed  bool // the response is the sandboxed form of a page
	// hook is w if the Admission changes the header, and otherwise nil.
	hook *headerhook.Writer
	// tags name everything that the response depends on. It is nil in ServeCached, whose responses
	// bring their own.
	tags *cachetag.Set

	query   url.Values
	format  string // as in ?format=; empty: the content's native format
	accept  string // the element of Accept that asks for format, with its parameters
	path    path.Path
	subpath []string // the path after its CID or name

	target       path.ImmutablePath // path with its name resolved
	root         []string           // target without subpath
	cacheControl string
	nameTTL      time.Duration // see resolution
	version      string        // see resolution
	aliases      []string      // all addresses of the name
	name         Name          // zero unless the name is published
	file         string        // of a published single file
	headers      http.Header   // from its _headers file
}

func isGetOrHead(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

func (cr *contentRequest) isPublished() bool { return cr.name.Title != "" }
func (cr *contentRequest) hasSlash() bool    { return strings.HasSuffix(cr.r.URL.Path, "/") }

// wantsBlock reports whether the request is for one block by its CID, as those of other peers are.
func (cr *contentRequest) wantsBlock() bool { return cr.format == "raw" && len(cr.subpath) == 0 }

// filename returns the name under which the client wants to save the response, or "".
func (cr *contentRequest) filename() string { return pages.Filename(cr.query.Get("filename")) }

// key returns the response's cache key.
func (cr *contentRequest) key() hot.Key {
	return hot.Key{Path: cr.r.URL.Path, Version: cr.version, Filename: cr.filename(),
		Download: cr.query.Get("download"), OwnHost: cr.origin.OwnHost != "",
		Subdomain: cr.origin.Subdomain, Rules: cr.hasRules(), SPA: cr.name.SPA}
}

// address returns the decoded path by which the client reaches a path below the root.
func (cr *contentRequest) address(subpath []string) string {
	parts := []string{""}
	if cr.origin.OwnHost == "" {
		parts = append(parts, cr.path.Segments()[:2]...)
	}
	return strings.Join(append(parts, subpath...), "/")
}

// redirect redirects to an encoded address, with the request's query as it was written.
func (cr *contentRequest) redirect(to string, status int) error {
	if cr.aliases != nil { // browsers would cache a 301 forever
		cr.w.Header().Set("Cache-Control", cr.cacheControl)
	}
	cr.sent.status = status
	http.Redirect(cr.w, cr.r, pages.WithParameters(to, cr.r.URL.RawQuery), status)
	return nil
}

// addSlash redirects to the path with a trailing slash, which relative links need.
func (cr *contentRequest) addSlash() error {
	cr.sent.body = slashBody
	return cr.redirect(pages.Escape(cr.address(cr.subpath)+"/"), http.StatusMovedPermanently)
}

// setPathHeaders sets the headers that name the requested content.
func (cr *contentRequest) setPathHeaders(h http.Header) {
	text := cr.path.String()
	first := cr.path.Segments()[1]
	root, subpath := rootURI(cr.path.Namespace(), first), text[len("/ipfs/")+len(first):]
	if cr.o.Config.DeprecatedXIpfsPath && !strings.ContainsFunc(text, isUnprintable) {
		h["X-Ipfs-Path"] = []string{text}
	}
	if root == "" {
		return
	}
	if strings.ContainsFunc(subpath, isReserved) {
		subpath = strings.ReplaceAll(escapeAll(subpath), "%2F", "/")
	}
	if uri := root + subpath; len(uri) <= 8<<10 {
		h["Ipfs-Uri"] = []string{uri}
	}
}

// rootURI returns the URI of a CID or name. It is empty for a label, which means nothing to other
// gateways.
func rootURI(namespace, root string) string {
	switch id, err := cid.Decode(root); {
	case namespace != path.IPNSNamespace:
		root = cid.NewCidV1(id.Type(), id.Hash()).String()
	case err != nil && !strings.Contains(root, "."):
		return ""
	case err != nil:
		root = strings.ToLower(strings.TrimSuffix(root, "."))
	}
	return namespace + "://" + escapeAll(root)
}

// isReserved reports whether a character must be encoded in the path of a URI.
func isReserved(c rune) bool {
	return !('a' <= c && c <= 'z' || '-' <= c && c <= '9' || 'A' <= c && c <= 'Z' || c == '_')
}

func isUnprintable(c rune) bool { return c < ' ' || c > '~' }

// escapeAll encodes all characters except the unreserved ones of URLs.
func escapeAll(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// disposition returns a Content-Disposition. Old clients read only the first name, and do not
// decode it.
func disposition(kind, name string) string {
	plain := strings.Map(func(c rune) rune {
		if isUnprintable(c) || strings.ContainsRune(`"\/%`, c) {
			return '_'
		}
		return c
	}, name)
	return kind + `; filename="` + plain + `"; filename*=UTF-8''` + escapeAll(name)
}
