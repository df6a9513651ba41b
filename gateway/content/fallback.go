package content

import (
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/gateway/website"
)

// fallback serves a path of a published name that has neither a file nor a rule. p and missing are
// the results of find.
func (cr *contentRequest) fallback(p resolvedPath, missing error) error {
	if !cr.name.SPA || !cr.isRoute() {
		return cr.notFound(p, missing)
	}
	app, err := cr.open(website.FallbackPage)
	if isAbsent(err) {
		app, err = cr.open("index.html")
	}
	switch {
	case err != nil && !isAbsent(err):
		return err
	case err != nil || app.Kind != hot.File:
		return cr.notFound(p, missing)
	}
	// A script gets 404 at the same address, so no cache may give it the page.
	cr.uncached = true
	cr.dropFileHeaders()
	h := cr.w.Header()
	h["Vary"] = append(slices.Clip(h["Vary"]), "Sec-Fetch-Dest")
	if cr.looksLikeFile() {
		cr.cacheControl = "private, no-cache" // many CDNs ignore Vary
	}
	return cr.serveFile(app, app.header())
}

// isRoute reports whether a request for a missing path asks for a page of a single-page app.
func (cr *contentRequest) isRoute() bool {
	switch {
	case slices.Contains(cr.subpath, ".well-known"): // clients take a 200 there as support
		return false
	case cr.isNavigation():
		return true
	}
	isPictureOrStyle := strings.HasPrefix(cr.r.Header.Get("Accept"), "image/") ||
		cr.accepts("text/css")
	return !cr.looksLikeFile() && !cr.isEmbedded() && !isPictureOrStyle && cr.format == ""
}

func (cr *contentRequest) looksLikeFile() bool {
	return len(cr.subpath) > 0 && strings.Contains(cr.subpath[len(cr.subpath)-1], ".")
}

// isNavigation reports whether a browser is going to show the response as a page.
func (cr *contentRequest) isNavigation() bool { return cr.accepts("text/html") && !cr.isEmbedded() }

// isEmbedded reports whether a browser says that it loads a script, a picture or the like. It says
// so only over HTTPS and to localhost.
func (cr *contentRequest) isEmbedded() bool {
	return !slices.Contains([]string{"", "empty", "document", "frame", "iframe"},
		cr.r.Header.Get("Sec-Fetch-Dest"))
}

// notFound serves the website's 404.html. Without one, a folder gets its page. p and missing are
// the results of find.
func (cr *contentRequest) notFound(p resolvedPath, missing error) error {
	page, found, err := cr.notFoundPage()
	switch {
	case err != nil:
		return err
	case found:
		return cr.errorPage(page, http.StatusNotFound)
	case missing != nil:
		return missing
	}
	return cr.serveFound(p)
}

// refuseByRule serves the status of a rule whose target is no page.
func (cr *contentRequest) refuseByRule(rule website.Match) error {
	if page, found, _ := cr.notFoundPage(); found { // the status is certain without the page
		return cr.errorPage(page, rule.Status)
	}
	err := refuse(rule.Status, "_redirects: line %d: the website does not serve this path", rule.Line)
	if rule.Status == http.StatusGone { // the usual page would blame the gateway's operator
		return pages.TakenDown(err)
	}
	return err
}

// notFoundPage returns the 404.html nearest to the requested path, so that each language can have
// its own.
func (cr *contentRequest) notFoundPage() (page resolvedPath, found bool, err error) {
	reached, _ := cr.walkStored(cr.subpath) // folders beyond its end have no page
	for n := min(cr.depthOf(reached), len(cr.subpath)); n >= 0; n-- {
		if page, err = cr.open(append(reached.subpath[:n:n], "404.html")...); !isAbsent(err) {
			return page, err == nil, err
		}
	}
	return resolvedPath{}, false, nil
}
