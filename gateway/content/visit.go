package content

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/cachetag"
)

// Values of Cache-Control.
const (
	forEver  = "public, max-age=29030400, immutable"
	forAWeek = "public, max-age=604800, stale-while-revalidate=2678400" // listings under a CID
	// UntilChanged is for a published name. Browsers revalidate each of its files, so they never mix
	// files of two versions.
	UntilChanged = "public, max-age=0, s-maxage=10, must-revalidate"
	unknownTTL   = time.Minute // for a name without a TTL
)

// Origin describes the host of a request.
type Origin struct {
	// Own is set if the host serves only this content. It is the subdomain gateway's host or the
	// website's.
	Own       string
	Subdomain bool
	Trustless bool // the host serves only what clients can verify
	HeldOnly  bool // content that the cluster lacks is not found, without a search
}

// visit is one request.
type visit struct {
	*Handler
	w          http.ResponseWriter
	r          *http.Request
	ctx        context.Context
	origin     Origin
	generation uint64 // of the cache, before anything was read
	uncached   bool   // the response depends on more than its key, so the cache must not keep it
	held       int64  // share of Handler.memory
	sent       outcome
	timedOut   bool // a later block of the file has not arrived in time
	// tags name everything that the response depends on. It is nil in ServeCached, whose responses
	// bring their own.
	tags *cachetag.Set

	query  url.Values
	format string // as in ?format=; empty: the content's native format
	accept string // the element of Accept that asks for format, with its parameters
	path   path.Path
	below  []string // the path after its CID or name

	target  path.ImmutablePath // path with its name resolved
	root    []string           // target without below
	caching string
	version string      // see resolution
	aliases []string    // all addresses of the name
	name    Name        // zero unless the name is published
	file    string      // of a published single file
	headers http.Header // from its _headers file
}

func reads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

func (v *visit) isPublished() bool { return v.name.Title != "" }
func (v *visit) hasSlash() bool    { return strings.HasSuffix(v.r.URL.Path, "/") }

// wantsBlock reports whether the request is for one block by its CID, as those of other peers are.
func (v *visit) wantsBlock() bool { return v.format == "raw" && len(v.below) == 0 }

// filename returns the name under which the client wants to save the response, or "".
func (v *visit) filename() string { return pages.Filename(v.query.Get("filename")) }

// key returns the response's cache key.
func (v *visit) key() hot.Key {
	return hot.Key{Path: v.r.URL.Path, Version: v.version, Filename: v.filename(),
		Download: v.query.Get("download"), Own: v.origin.Own != "", Subdomain: v.origin.Subdomain,
		Rules: v.hasRules(), SPA: v.name.SPA}
}

// address returns the decoded path by which the client reaches a path below the root.
func (v *visit) address(below []string) string {
	parts := []string{""}
	if v.origin.Own == "" {
		parts = append(parts, v.path.Segments()[:2]...)
	}
	return strings.Join(append(parts, below...), "/")
}

// redirect redirects to an encoded address, with the request's query as it was written.
func (v *visit) redirect(to string, status int) error {
	if query := v.r.URL.RawQuery; query != "" {
		place, _, _ := strings.Cut(to, "#")
		separator := "?"
		if strings.Contains(place, "?") {
			separator = "&"
		}
		to = place + separator + query + to[len(place):]
	}
	if v.aliases != nil { // browsers would cache a 301 forever
		v.w.Header().Set("Cache-Control", v.caching)
	}
	v.sent.status = status
	http.Redirect(v.w, v.r, to, status)
	return nil
}

// addSlash redirects to the path with a trailing slash, which relative links need.
func (v *visit) addSlash() error {
	v.sent.body = slashBody
	return v.redirect(pages.Escape(v.address(v.below)+"/"), http.StatusMovedPermanently)
}

// locate sets the headers that name the requested content.
func (v *visit) locate(h http.Header) {
	text := v.path.String()
	first := v.path.Segments()[1]
	root, below := rootURI(v.path.Namespace(), first), text[len("/ipfs/")+len(first):]
	if v.o.Config.DeprecatedXIpfsPath && !strings.ContainsFunc(text, isUnprintable) {
		h["X-Ipfs-Path"] = []string{text}
	}
	if root == "" {
		return
	}
	if strings.ContainsFunc(below, isReserved) {
		below = strings.ReplaceAll(escapeAll(below), "%2F", "/")
	}
	if uri := root + below; len(uri) <= 8<<10 {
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
