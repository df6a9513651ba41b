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
func (cr *contentRequest) hasRules() bool {
	return cr.isPublished() || cr.origin.OwnHost != "" && cr.format == ""
}

// sitePath returns the requested path within the website, with its final slash.
func (cr *contentRequest) sitePath() string {
	path := "/" + strings.Join(cr.subpath, "/")
	if cr.hasSlash() && len(cr.subpath) > 0 {
		path += "/"
	}
	return path
}

// partsOf is the inverse of sitePath. The parts never leave the root.
func partsOf(path string) []string {
	return strings.FieldsFunc(gopath.Clean("/"+path), func(c rune) bool { return c == '/' })
}

// serveSite serves the path as a part of a website. Without a published name it follows the IPFS
// specification, in which only a missing path gets a rule.
func (cr *contentRequest) serveSite() error {
	if cr.isPublished() {
		return cr.servePublished()
	}
	p, missing := cr.open(cr.subpath...)
	switch {
	case missing == nil:
		return cr.serveFound(p)
	case !errors.Is(missing, errNoLink) || !cr.hasRules():
		return missing
	case cr.origin.Subdomain && slices.Equal(cr.subpath, []string{"robots.txt"}):
		cr.o.Pages.ContentRobots(cr.w, cr.r)
		return nil
	}
	rule, err := cr.rule(false)
	switch {
	case err != nil:
		return err
	case rule.Line == 0:
		return missing
	}
	return cr.applyRule(rule)
}

// servePublished serves a path of a published name. The first match wins: a forced rule, the file,
// a hashed file of an earlier version, another rule, a single-page app, 404.html, the folder's
// page.
func (cr *contentRequest) servePublished() error {
	if err := cr.readHeaders(); err != nil {
		return err
	}
	p, failed := cr.find(cr.subpath)
	hasFile := !cr.isMissingFile(p, failed) || failed == nil && cr.wantsZIP()
	rule, err := cr.rule(hasFile)
	if err != nil {
		return err
	}
	if !hasFile && (rule.Line == 0 || rule.CatchAll) && website.IsHashed(cr.sitePath()) {
		cr.uncached = true // the response changes with the time and with the name's history
		switch old, found, err := cr.findInHistory(); {
		case err != nil:
			return err
		case found:
			return cr.serveFile(old, old.header())
		}
		if !strings.HasSuffix(rule.To, gopath.Ext(cr.sitePath())) {
			cr.dropFileHeaders() // a page must not get the long lifetime of hashed files
		}
	}
	switch {
	case rule.Line != 0:
		return cr.applyRule(rule)
	case !hasFile:
		return cr.fallback(p, failed)
	case failed != nil:
		return failed
	}
	return cr.serveFound(p)
}

// isMissingFile reports whether a result of find is certainly a missing path, or a folder without
// index.html.
func (cr *contentRequest) isMissingFile(p resolvedPath, err error) bool {
	if err == nil && p.Kind == hot.Directory {
		_, err = cr.index(p)
	}
	return errors.Is(err, errNoLink)
}

// find is open with clean URLs for published names: /about is about.html, unless there is a file
// about or about/index.html. A single file is also found under its name.
func (cr *contentRequest) find(subpath []string) (resolvedPath, error) {
	p, err := cr.open(subpath...)
	last := len(subpath) - 1
	if !cr.isPublished() || last < 0 || cr.wantsZIP() {
		return p, err
	}
	if last == 0 && subpath[0] == cr.file && errors.Is(err, errNoLink) {
		return cr.open()
	}
	if cr.isMissingFile(p, err) {
		page, err := cr.open(append(subpath[:last:last], subpath[last]+".html")...)
		if !errors.Is(err, errNoLink) {
			return page, err
		}
	}
	return p, err
}

// isCleanURL reports whether p is the page about.html for the path about.
func isCleanURL(subpath []string, p resolvedPath) bool {
	return p.Kind == hot.File && len(subpath) > 0 &&
		decodedPath(p.subpath) == decodedPath(subpath)+".html"
}

func (cr *contentRequest) index(dir resolvedPath) (resolvedPath, error) {
	return cr.open(append(slices.Clip(dir.subpath), "index.html")...)
}

// serveFound serves the file, directory or structured data that a path has resolved to.
func (cr *contentRequest) serveFound(p resolvedPath) error {
	switch {
	case p.Kind == hot.Other:
		return cr.serveData(p)
	case cr.isPublished() && cr.hasSlash() && isCleanURL(cr.subpath, p): // relative links would break
		return cr.redirect(pages.Escape(cr.address(cr.subpath)), http.StatusMovedPermanently)
	case p.Kind != hot.Directory:
		return cr.serveFile(p, p.header())
	case cr.wantsZIP():
		return cr.zip(p)
	case !cr.hasSlash() && cr.query.Get("go-get") != "1" &&
		decodedPath(p.subpath) == decodedPath(cr.subpath):
		return cr.addSlash()
	}
	index, err := cr.index(p)
	switch {
	case errors.Is(err, errNoLink):
		return cr.serveListing(p)
	case err != nil:
		return err
	case index.Kind != hot.File:
		return refuse(http.StatusUnprocessableEntity, "index.html could not be read: not a file")
	}
	cr.sent.body = indexBody
	return cr.serveFile(index, p.header())
}

// applyRule applies a rule to the response.
func (cr *contentRequest) applyRule(rule website.Match) error {
	if to := rule.To; rule.Redirects() {
		if strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "//") {
			to = pages.Escape(cr.address(nil)) + to
		}
		return cr.redirect(to, rule.Status)
	}
	u, err := url.Parse(rule.To)
	if err != nil {
		return pages.WebsiteMistake(fmt.Errorf("_redirects: line %d: %w", rule.Line, err))
	}
	p, err := cr.find(partsOf(u.Path))
	if err != nil {
		err = fmt.Errorf("_redirects: line %d: %w", rule.Line, err)
	}
	switch missing := cr.isPublished() && cr.isMissingFile(p, err); {
	case missing && rule.Status == http.StatusOK:
		return cr.notFound(p, err)
	case missing:
		return cr.refuseByRule(rule)
	case err != nil:
		return err
	case rule.Status == http.StatusOK:
		return cr.serveFound(p)
	}
	return cr.errorPage(p, rule.Status)
}

// errorPage serves a website's own page for an error. Under a name no cache may keep it, because
// the next version may have the path.
func (cr *contentRequest) errorPage(p resolvedPath, status int) (err error) {
	if p.Kind == hot.Directory {
		p, err = cr.index(p)
	}
	if err != nil || p.Kind != hot.File {
		return refuse(status, "the website's page for this error is not a file")
	}
	if err := cr.checkSize(p.Size); err != nil {
		return err
	}
	cr.dropFileHeaders()
	a := &hot.Response{Root: p.cid(), Size: p.Size, Header: p.header()}
	maps.Copy(a.Header, cr.headers)
	a.Header.Set("Content-Type", "text/html")
	a.Header.Set("Content-Length", fmt.Sprint(p.Size))
	if cr.path.Mutable() {
		a.Header.Set("Cache-Control", "no-store")
	}
	return cr.sendPart(a, byteRange{0, p.Size}, status, false)
}
