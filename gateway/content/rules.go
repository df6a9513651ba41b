package content

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/internal/cachetag"
)

func (cr *contentRequest) dialect() website.Dialect {
	if cr.isPublished() {
		return website.Published
	}
	return website.IPFSSpec
}

// isAbsent reports whether an error of open means that an optional file is missing or denied.
func isAbsent(err error) bool {
	_, denied := errors.AsType[*policy.Denied](err)
	return denied || errors.Is(err, errNoLink)
}

// rulesIn returns the rules in a file of the website, or nil if it has no such file.
func (cr *contentRequest) rulesIn(name string) (*hot.Rules, error) {
	p, err := cr.open(name)
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil || p.Kind != hot.File {
		return nil, err
	}
	r, err := cr.o.Cache.Rules(cr.ctx,
		hot.RulesFile{File: p.cid(), Size: p.Size, Name: name, Dialect: cr.dialect()})
	if err != nil {
		return nil, unreadable(err)
	}
	return r, nil
}

// readHeaders reads the website's headers for the requested path.
func (cr *contentRequest) readHeaders() error {
	r, err := cr.rulesIn(website.HeadersFile)
	if r == nil {
		return err
	}
	cr.headers = r.Headers.For(cr.sitePath(), cr.origin.OwnHost == "")
	maps.DeleteFunc(cr.headers, func(name string, _ []string) bool {
		return cr.o.FixedHeaders[name] != nil
	})
	cr.tags.AddSiteTags(cr.headers[cachetag.Header])
	delete(cr.headers, cachetag.Header)
	return nil
}

// dropFileHeaders removes the headers that describe the requested file and its lifetime, when a
// page is sent in its place.
func (cr *contentRequest) dropFileHeaders() {
	maps.DeleteFunc(cr.headers, func(name string, _ []string) bool {
		return strings.HasSuffix(name, "Cache-Control") || slices.Contains(
			[]string{"Content-Disposition", "Content-Encoding", "Content-Type", "Expires"}, name)
	})
}

// rule returns the rule of _redirects that applies to the request, if any. Published names skip
// invalid lines, of which the publisher was warned. Otherwise the specification requires an error.
func (cr *contentRequest) rule(hasFile bool) (website.Match, error) {
	r, err := cr.rulesIn(website.RedirectsFile)
	if r == nil {
		return website.Match{}, err
	}
	if !cr.isPublished() && len(r.Mistakes) > 0 {
		return website.Match{}, pages.WebsiteMistake(fmt.Errorf("could not parse %w", r.Mistakes[0]))
	}
	return r.Redirects.Choose(cr.sitePath(), hasFile, siteView{cr}), nil
}

// siteView tells the rules how the gateway would serve the client's next request.
type siteView struct{ cr *contentRequest }

// Lookup implements website.Site. It mirrors the redirects of serveFound.
func (v siteView) Lookup(path string) (hasFile bool, moved string) {
	subpath := partsOf(path)
	p, err := v.cr.find(subpath)
	bare, hasSlash := strings.CutSuffix(path, "/")
	switch {
	case err != nil:
	case hasSlash && isCleanURL(subpath, p):
		moved = bare
	case !hasSlash && p.Kind == hot.Directory:
		moved = path + "/"
	}
	return !v.cr.isMissingFile(p, err), moved
}

// IsSameSite implements website.Site. The gateway redirects between a domain and its www alias,
// unless the name has both.
func (v siteView) IsSameSite(host string) bool {
	here := v.cr.path.Segments()[1]
	host = strings.ToLower(host)
	isWWWAlias := host == "www."+here || here == "www."+host
	return v.cr.origin.OwnHost != "" &&
		(host == here || isWWWAlias && !slices.Contains(v.cr.name.Addresses, host))
}
