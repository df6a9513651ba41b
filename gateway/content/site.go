package content

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	gopath "path"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/gateway/website"
)

// hasRules reports whether _redirects applies.
func (v *visit) hasRules() bool { return v.isPublished() || v.origin.Own != "" && v.format == "" }

// sitePath returns the requested path within the website, with its final slash.
func (v *visit) sitePath() string {
	path := "/" + strings.Join(v.below, "/")
	if v.hasSlash() && len(v.below) > 0 {
		path += "/"
	}
	return path
}

// partsOf is the inverse of sitePath. The parts never leave the root.
func partsOf(path string) []string {
	return strings.FieldsFunc(gopath.Clean("/"+path), func(c rune) bool { return c == '/' })
}

// site serves the path as a part of a website. Without a published name it follows the IPFS
// specification, in which only a missing path gets a rule.
func (v *visit) site() error {
	if v.isPublished() {
		return v.publishedSite()
	}
	p, missing := v.open(v.below...)
	switch {
	case missing == nil:
		return v.show(p)
	case !errors.Is(missing, errNoLink) || !v.hasRules():
		return missing
	case v.origin.Subdomain && slices.Equal(v.below, []string{"robots.txt"}):
		v.o.Pages.ContentRobots(v.w, v.r)
		return nil
	}
	rule, err := v.rule(false)
	switch {
	case err != nil:
		return err
	case rule.Line == 0:
		return missing
	}
	return v.follow(rule)
}

// publishedSite serves a path of a published name. The first match wins: a forced rule, the file, a
// hashed file of an earlier version, another rule, a single-page app, 404.html, the folder's page.
func (v *visit) publishedSite() error {
	if err := v.readHeaders(); err != nil {
		return err
	}
	p, failed := v.find(v.below)
	hasFile := !v.lacksFile(p, failed) || failed == nil && v.wantsZIP()
	rule, err := v.rule(hasFile)
	if err != nil {
		return err
	}
	if !hasFile && (rule.Line == 0 || rule.CatchAll) && website.IsHashed(v.sitePath()) {
		v.uncached = true // the response changes with the time and with the name's history
		if old, ok := v.findEarlier(); ok {
			return v.serveFile(old, old.header())
		}
		if !strings.HasSuffix(rule.To, gopath.Ext(v.sitePath())) {
			v.dropFileHeaders() // a page must not get the long lifetime of hashed files
		}
	}
	switch {
	case rule.Line != 0:
		return v.follow(rule)
	case !hasFile:
		return v.fallback(p, failed)
	case failed != nil:
		return failed
	}
	return v.show(p)
}

// lacksFile reports whether a result of find is certainly a missing path, or a folder without
// index.html.
func (v *visit) lacksFile(p place, err error) bool {
	if err == nil && p.Kind == hot.Directory {
		_, err = v.index(p)
	}
	return errors.Is(err, errNoLink)
}

// find is open with clean URLs for published names: /about is about.html, unless there is a file
// about or about/index.html. A single file is also found under its name.
func (v *visit) find(below []string) (place, error) {
	p, err := v.open(below...)
	last := len(below) - 1
	if !v.isPublished() || last < 0 || v.wantsZIP() {
		return p, err
	}
	if last == 0 && below[0] == v.file && errors.Is(err, errNoLink) {
		return v.open()
	}
	if v.lacksFile(p, err) {
		page, err := v.open(append(below[:last:last], below[last]+".html")...)
		if !errors.Is(err, errNoLink) {
			return page, err
		}
	}
	return p, err
}

// isCleanURL reports whether p is the page about.html for the path about.
func isCleanURL(below []string, p place) bool {
	return p.Kind == hot.File && len(below) > 0 &&
		decodedPath(p.below) == decodedPath(below)+".html"
}

func (v *visit) index(dir place) (place, error) {
	return v.open(append(slices.Clip(dir.below), "index.html")...)
}

// show serves existing content.
func (v *visit) show(p place) error {
	switch {
	case p.Kind == hot.Other:
		return v.data(p)
	case v.isPublished() && v.hasSlash() && isCleanURL(v.below, p): // relative links would break
		return v.redirect(pages.Escape(v.address(v.below)), http.StatusMovedPermanently)
	case p.Kind != hot.Directory:
		return v.serveFile(p, p.header())
	case v.wantsZIP():
		return v.zip(p)
	case !v.hasSlash() && v.query.Get("go-get") != "1" && decodedPath(p.below) == decodedPath(v.below):
		return v.addSlash()
	}
	index, err := v.index(p)
	switch {
	case errors.Is(err, errNoLink):
		return v.list(p)
	case err != nil:
		return err
	case index.Kind != hot.File:
		return refuse(http.StatusUnprocessableEntity, "index.html could not be read: not a file")
	}
	v.sent.body = indexBody
	return v.serveFile(index, p.header())
}

// follow applies a rule to the response.
func (v *visit) follow(rule website.Match) error {
	if to := rule.To; rule.Redirects() {
		if strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "//") {
			to = pages.Escape(v.address(nil)) + to
		}
		return v.redirect(to, rule.Status)
	}
	u, err := url.Parse(rule.To)
	if err != nil {
		return pages.WebsiteMistake(fmt.Errorf("_redirects: line %d: %w", rule.Line, err))
	}
	p, err := v.find(partsOf(u.Path))
	if err != nil {
		err = fmt.Errorf("_redirects: line %d: %w", rule.Line, err)
	}
	switch lacks := v.isPublished() && v.lacksFile(p, err); {
	case lacks && rule.Status == http.StatusOK:
		return v.notFound(p, err)
	case lacks:
		return v.refuseByRule(rule)
	case err != nil:
		return err
	case rule.Status == http.StatusOK:
		return v.show(p)
	}
	return v.errorPage(p, rule.Status)
}

// errorPage serves a website's own page for an error. Under a name no cache may keep it, because
// the next version may have the path.
func (v *visit) errorPage(p place, status int) (err error) {
	if p.Kind == hot.Directory {
		p, err = v.index(p)
	}
	if err != nil || p.Kind != hot.File {
		return refuse(status, "the website's page for this error is not a file")
	}
	if err := v.checkSize(p.Size); err != nil {
		return err
	}
	v.dropFileHeaders()
	a := &hot.Answer{Root: p.cid(), Size: p.Size, Header: p.header()}
	maps.Copy(a.Header, v.headers)
	a.Header.Set("Content-Type", "text/html")
	a.Header.Set("Content-Length", fmt.Sprint(p.Size))
	if v.path.Mutable() {
		a.Header.Set("Cache-Control", "no-store")
	}
	return v.sendPart(a, part{0, p.Size}, status, false)
}
