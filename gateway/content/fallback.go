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
func (v *visit) fallback(p place, missing error) error {
	if !v.name.SPA || !v.isRoute() {
		return v.notFound(p, missing)
	}
	app, err := v.open(website.FallbackPage)
	if isAbsent(err) {
		app, err = v.open("index.html")
	}
	switch {
	case err != nil && !isAbsent(err):
		return err
	case err != nil || app.Kind != hot.File:
		return v.notFound(p, missing)
	}
	// A script gets 404 at the same address, so no cache may give it the page.
	v.uncached = true
	v.dropFileHeaders()
	h := v.w.Header()
	h["Vary"] = append(slices.Clip(h["Vary"]), "Sec-Fetch-Dest")
	if v.looksLikeFile() {
		v.caching = "private, no-cache" // many CDNs ignore Vary
	}
	return v.serveFile(app, app.header())
}

// isRoute reports whether a request for a missing path asks for a page of a single-page app.
func (v *visit) isRoute() bool {
	switch {
	case slices.Contains(v.below, ".well-known"): // programs take 200 for a statement there
		return false
	case v.navigates():
		return true
	}
	isPictureOrStyle := strings.HasPrefix(v.r.Header.Get("Accept"), "image/") || v.accepts("text/css")
	return !v.looksLikeFile() && !v.isEmbedded() && !isPictureOrStyle && v.format == ""
}

func (v *visit) looksLikeFile() bool {
	return len(v.below) > 0 && strings.Contains(v.below[len(v.below)-1], ".")
}

// navigates reports whether a browser is going to show the response as a page.
func (v *visit) navigates() bool { return v.accepts("text/html") && !v.isEmbedded() }

// isEmbedded reports whether a browser says that it loads a script, a picture or the like. It says
// so only over HTTPS and to localhost.
func (v *visit) isEmbedded() bool {
	return !slices.Contains([]string{"", "empty", "document", "frame", "iframe"},
		v.r.Header.Get("Sec-Fetch-Dest"))
}

// notFound serves the website's 404.html. Without one, a folder gets its page. p and missing are
// the results of find.
func (v *visit) notFound(p place, missing error) error {
	page, found, err := v.notFoundPage()
	switch {
	case err != nil:
		return err
	case found:
		return v.errorPage(page, http.StatusNotFound)
	case missing != nil:
		return missing
	}
	return v.show(p)
}

// refuseByRule serves the status of a rule whose target is no page.
func (v *visit) refuseByRule(rule website.Match) error {
	if page, found, _ := v.notFoundPage(); found { // the status is certain without the page
		return v.errorPage(page, rule.Status)
	}
	err := refuse(rule.Status, "_redirects: line %d: the website does not serve this path", rule.Line)
	if rule.Status == http.StatusGone { // the usual page would blame the gateway's operator
		return pages.TakenDown(err)
	}
	return err
}

// notFoundPage returns the 404.html nearest to the requested path, so that each language can have
// its own.
func (v *visit) notFoundPage() (page place, found bool, err error) {
	reached, _ := v.walkStored(v.below) // folders beyond its end have no page
	for n := min(v.depthOf(reached), len(v.below)); n >= 0; n-- {
		if page, err = v.open(append(reached.below[:n:n], "404.html")...); !isAbsent(err) {
			return page, err == nil, err
		}
	}
	return place{}, false, nil
}
