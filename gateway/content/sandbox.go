package content

import (
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/hot"
)

const (
	// sandboxPolicy gives a page an origin of its own, and takes little else from it. A window that
	// the page opens follows the policy of its own address.
	sandboxPolicy = "sandbox allow-scripts allow-forms allow-modals allow-downloads allow-popups " +
		"allow-popups-to-escape-sandbox allow-pointer-lock allow-orientation-lock allow-presentation " +
		"allow-top-navigation-by-user-activation"
	// A cache keeps a sandboxed page for sandboxTTL, because its folder may be pinned later.
	sandboxTTL   = 10 * time.Second
	cacheBriefly = "public, max-age=10"
)

// runsScripts reports whether a browser may run the scripts in a document of this type. It runs
// those of any XML, and may detect a page in an unknown type.
func runsScripts(contentType string) bool {
	switch kind := typeIn(contentType); kind {
	case "", "text/html", "text/xml", "application/xml":
		return true
	default:
		return strings.HasSuffix(kind, "+xml")
	}
}

// mayNeedSandbox reports whether a response of this type could run scripts on the origin that all
// paths of a host share, without being a part of a published name.
func (cr *contentRequest) mayNeedSandbox(contentType string) bool {
	return cr.origin.OwnHost == "" && !cr.isPublished() && runsScripts(contentType)
}

// offerSandbox adds the sandboxed form to the complete response for a file. retyped says that
// ?filename has chosen the type. Anybody can make such a link, so no pin or name vouches for it.
func (cr *contentRequest) offerSandbox(a *hot.Response, p resolvedPath, retyped bool) {
	if !cr.mayNeedSandbox(a.Header.Get("Content-Type")) {
		return
	}
	sandboxed := *a
	sandboxed.Header = a.Header.Clone()
	cr.markSandboxed(sandboxed.Header)
	inFolder := len(p.subpath) > 0 && p.roots[0].Type() == cid.DagProtobuf
	a.Sandboxed, a.MayKeepOrigin = &sandboxed, !retyped && (inFolder || cr.path.Mutable())
}

// markSandboxed changes the header of a page to its sandboxed form.
func (cr *contentRequest) markSandboxed(h http.Header) {
	const policy = "Content-Security-Policy"
	h[policy] = append([]string{sandboxPolicy}, cr.o.FixedHeaders[policy]...)
	if h.Get("Cache-Control") == cacheForever {
		h.Set("Cache-Control", cacheBriefly)
	}
	// The two forms share no validator. A 304 for the other form would leave this policy in a cache.
	h.Set("Etag", strings.TrimSuffix(h.Get("Etag"), `"`)+`.sandbox"`)
	h.Del("Last-Modified")
}

// chooseForm returns the response or its sandboxed form. Pins change without emptying the cache, so
// each request decides. See send for local.
func (cr *contentRequest) chooseForm(a *hot.Response, local bool) *hot.Response {
	if a.Sandboxed == nil || a.MayKeepOrigin && cr.isOurs(local) {
		return a
	}
	cr.enterSandbox()
	return a.Sandboxed
}

// isOurs reports whether the request's path begins with a pin, or with a name of the cluster.
//
// A stranger's name does not count even if it leads to a pin. Its owner could change it after the
// page has loaded, and so supply the scripts at the page's relative addresses.
func (cr *contentRequest) isOurs(local bool) bool {
	if cr.aliases != nil { // ServeCached knows only the cluster's names
		return local || cr.o.Names.IsDirect(cr.ctx, cr.aliases[0])
	}
	root, _, _ := strings.Cut(strings.TrimPrefix(cr.r.URL.Path, "/ipfs/"), "/")
	return cr.o.IsPin(cr.r.Context(), Root{Text: root, Cached: local})
}

// enterSandbox applies the terms of a sandboxed page that are not a part of its cached header.
func (cr *contentRequest) enterSandbox() {
	cr.sandboxed = true
	if cr.nameTTL > sandboxTTL {
		cr.cacheControl = cacheBriefly
	}
	// The operator's headers may have these, which a CDN or nginx prefers to Cache-Control.
	for _, name := range [...]string{"Cdn-Cache-Control", "Cloudflare-Cdn-Cache-Control",
		"Surrogate-Control", "X-Accel-Expires", "Expires"} {
		if _, fixed := cr.o.FixedHeaders[name]; fixed {
			delete(cr.w.Header(), name)
		}
	}
}

// mayBeSandboxed reports whether the names in a request leave open that its file is sandboxed.
func (cr *contentRequest) mayBeSandboxed() bool {
	name := cr.filename()
	if name == "" && len(cr.subpath) > 0 {
		name = cr.subpath[len(cr.subpath)-1]
	}
	return cr.mayNeedSandbox(typeByName(name))
}
