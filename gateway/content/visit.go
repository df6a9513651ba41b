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
)

// Values of Cache-Control.
const (
	forEver  = "public, max-age=29030400, immutable"
	forAWeek = "public, max-age=604800, stale-while-revalidate=2678400" // listings under a CID
	// Browsers revalidate each file of a published name, so they never mix files of two versions.
	untilChanged = "public, max-age=0, s-maxage=10, must-revalidate"
	unknownTTL   = time.Minute // for a name without a TTL
)

// Origin describes the host of a request.
type Origin struct {
	// Own is set if the host serves only this content. It is the subdomain gateway's host or the
	// website's.
	Own       string
	Subdomain bool
	Trustless bool // the host serves only what clients can verify
}

// visit is one request.
type visit struct {
	*Handler
	w          http.ResponseWriter
	r          *http.Request
	ctx        context.Context
	origin     Origin
	generation uint64 // of the cache, before anything was read
	held       int64  // share of Handler.memory

	query  url.Values
	format string // as in ?format=; empty: the content's native format
	accept string // the element of Accept that asks for format, with its parameters
	path   path.Path
	below  []string // the path after its CID or name

	target      path.ImmutablePath // path with its name resolved
	root        []string           // target without below
	caching     string
	aliases     []string    // all addresses of the name
	name        Name        // zero unless the name is published
	title, file string      // of a published name
	headers     http.Header // from its _headers file
}

func reads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

func (v *visit) isPublished() bool { return v.title != "" }
func (v *visit) hasSlash() bool    { return strings.HasSuffix(v.r.URL.Path, "/") }

// key returns the response's cache key.
func (v *visit) key() hot.Key {
	k := hot.Key{Path: v.r.URL.Path, Filename: v.query.Get("filename"),
		Download: v.query.Get("download"), Own: v.origin.Own != "", Subdomain: v.origin.Subdomain,
		Rules: v.hasRules(), SPA: v.name.SPA}
	if v.aliases != nil {
		k.Version = v.target.String() + "\x00" + v.title + "\x00" + v.file
	}
	return k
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
	http.Redirect(v.w, v.r, to, status)
	return nil
}

// addSlash redirects to the path with a trailing slash, which relative links need.
func (v *visit) addSlash() error {
	return v.redirect(pages.Escape(v.address(v.below)+"/"), http.StatusMovedPermanently)
}

// locate sets the headers that name the requested content.
func (v *visit) locate(h http.Header) {
	if text := v.path.String(); v.o.Config.DeprecatedXIpfsPath &&
		!strings.ContainsFunc(text, isUnprintable) {
		h.Set("X-Ipfs-Path", text)
	}
	parts := strings.Split(v.path.String(), "/")[2:]
	switch id, err := cid.Decode(parts[0]); {
	case !v.path.Mutable():
		parts[0] = cid.NewCidV1(id.Type(), id.Hash()).String()
	case err != nil && !strings.Contains(parts[0], "."):
		return // a label means nothing to other gateways
	case err != nil:
		parts[0] = strings.ToLower(strings.TrimSuffix(parts[0], "."))
	}
	for i, part := range parts {
		parts[i] = escapeAll(part)
	}
	if uri := v.path.Namespace() + "://" + strings.Join(parts, "/"); len(uri) <= 8<<10 {
		h.Set("Ipfs-Uri", uri)
	}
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
