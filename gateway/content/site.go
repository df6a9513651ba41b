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
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/gateway/website"
)

// hasRules reports whether _redirects applies.
func (v *visit) hasRules() bool { return v.isPublished() || v.origin.Own != "" && v.format == "" }

func (v *visit) sitePath() string { return "/" + strings.Join(v.below, "/") }

// site serves the path as a part of a website. The first match wins: a forced rule, the content at
// the path, a page at its clean URL, another rule, 404.html.
func (v *visit) site() error {
	var rule website.Redirect
	var to string
	var err error
	if v.isPublished() {
		if err = v.readHeaders(); err != nil {
			return err
		}
		rule, to, err = v.rule(true)
		if err != nil {
			return err
		}
		if to != "" {
			return v.follow(rule, to)
		}
	}
	p, missing := v.find(v.below)
	switch {
	case missing == nil:
		return v.show(p)
	case !errors.Is(missing, errNoLink) || !v.hasRules():
		return missing
	case v.origin.Subdomain && !v.isPublished() && v.sitePath() == "/robots.txt":
		v.o.Pages.ContentRobots(v.w, v.r)
		return nil
	}
	rule, to, err = v.rule(false)
	if err != nil {
		return err
	}
	if to != "" {
		return v.follow(rule, to)
	}
	if v.isPublished() {
		// The nearest one applies, so that each language can have its own.
		for n := min(len(p.roots)-len(v.root)+1, len(v.below)); n >= 0; n-- {
			if page, err := v.open(append(v.below[:n:n], "404.html")...); err == nil {
				return v.errorPage(page, http.StatusNotFound)
			}
		}
	}
	return missing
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
	lacks := err
	if err == nil && p.Kind == hot.Directory {
		_, lacks = v.index(p)
	}
	if errors.Is(lacks, errNoLink) {
		page, err := v.open(append(below[:last:last], below[last]+".html")...)
		if !errors.Is(err, errNoLink) {
			return page, err
		}
	}
	return p, err
}

func (v *visit) index(dir place) (place, error) {
	return v.open(append(slices.Clip(dir.below), "index.html")...)
}

// show serves existing content.
func (v *visit) show(p place) error {
	switch {
	case p.Kind == hot.Other:
		return v.data(p)
	case v.isPublished() && v.hasSlash() && p.Kind == hot.File && len(v.below) > 0 &&
		"/"+strings.Join(p.below, "/") == v.sitePath()+".html": // relative links would break
		return v.redirect(pages.Escape(v.address(v.below)), http.StatusMovedPermanently)
	case p.Kind != hot.Directory:
		return v.serveFile(p, p.header())
	case v.wantsZIP():
		return v.zip(p)
	case !v.hasSlash() && v.query.Get("go-get") != "1" && slices.Equal(p.below, v.below):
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
	return v.serveFile(index, p.header())
}

// rulesFile returns the text of a rules file, or nil if the website has none.
func (v *visit) rulesFile(name string) (text []byte, err error) {
	p, err := v.open(name)
	if _, denied := errors.AsType[*policy.Denied](err); denied || errors.Is(err, errNoLink) {
		return nil, nil
	}
	if err != nil || p.Kind != hot.File {
		return nil, err
	}
	err = v.o.Cache.Read(v.ctx, hot.Part{Root: p.cid(), Size: p.Size,
		Length: min(p.Size, website.MaxSize+1)}, func(piece []byte) error {
		text = append(text, piece...)
		return nil
	})
	return text, err
}

// readHeaders reads the website's headers for the requested path.
func (v *visit) readHeaders() error {
	text, err := v.rulesFile(website.HeadersFile)
	if err != nil {
		return err
	}
	rules, _ := website.ParseHeaders(text) // the publisher was warned
	path := v.sitePath()
	if v.hasSlash() && len(v.below) > 0 {
		path += "/"
	}
	v.headers = rules.For(path, v.origin.Own == "")
	maps.DeleteFunc(v.headers, func(name string, _ []string) bool { return v.o.Fixed[name] != nil })
	return nil
}

// rule returns the first matching rule of _redirects and its target, which is empty if none
// matches. Published names skip invalid lines. Otherwise the specification requires an error.
func (v *visit) rule(forced bool) (none website.Redirect, to string, err error) {
	text, err := v.rulesFile(website.RedirectsFile)
	if err != nil {
		return none, "", err
	}
	rules, mistakes := website.ParseRedirects(text)
	if !v.isPublished() {
		if i := slices.IndexFunc(rules, func(r website.Redirect) bool { return r.Forced }); i >= 0 {
			mistakes = append(mistakes, website.Mistake{File: website.RedirectsFile,
				Line: rules[i].Line, Reason: "forced redirects work only under a published name"})
		}
		if len(mistakes) > 0 {
			return none, "", pages.WebsiteMistake(fmt.Errorf("could not parse %w", mistakes[0]))
		}
	}
	for _, r := range rules {
		if r.Forced != forced || r.Proxies() {
			continue
		}
		if to, ok := r.Target(v.sitePath()); ok {
			return r, to, nil
		}
	}
	return none, "", nil
}

// follow applies a rule to the response.
func (v *visit) follow(rule website.Redirect, to string) error {
	if rule.Status/100 == 3 {
		if strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "//") {
			to = pages.Escape(v.address(nil)) + to
		}
		return v.redirect(to, rule.Status)
	}
	u, err := url.Parse(to)
	if err != nil {
		return pages.WebsiteMistake(fmt.Errorf("_redirects: line %d: %w", rule.Line, err))
	}
	p, err := v.find(strings.FieldsFunc(gopath.Clean("/"+u.Path),
		func(c rune) bool { return c == '/' }))
	switch {
	case err != nil:
		return fmt.Errorf("_redirects: line %d: %w", rule.Line, err)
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
	a := &hot.Answer{Root: p.cid(), Size: p.Size, Header: p.header()}
	maps.Copy(a.Header, v.headers)
	a.Header.Del("Content-Encoding")
	a.Header.Set("Content-Type", "text/html")
	a.Header.Set("Content-Length", fmt.Sprint(p.Size))
	if v.path.Mutable() {
		a.Header.Set("Cache-Control", "no-store")
	}
	return v.sendPart(a, part{0, p.Size}, status, false)
}
