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

func (v *visit) dialect() website.Dialect {
	if v.isPublished() {
		return website.Published
	}
	return website.Specified
}

// isAbsent reports whether an error of open means that a website does without an optional file.
func isAbsent(err error) bool {
	_, denied := errors.AsType[*policy.Denied](err)
	return denied || errors.Is(err, errNoLink)
}

// rulesIn returns the rules in a file of the website, or nil if it has no such file.
func (v *visit) rulesIn(name string) (*hot.Rules, error) {
	p, err := v.open(name)
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil || p.Kind != hot.File {
		return nil, err
	}
	r, err := v.o.Cache.Rules(v.ctx,
		hot.RulesFile{File: p.cid(), Size: p.Size, Name: name, Dialect: v.dialect()})
	if err != nil {
		return nil, unreadable(err)
	}
	return r, nil
}

// readHeaders reads the website's headers for the requested path.
func (v *visit) readHeaders() error {
	r, err := v.rulesIn(website.HeadersFile)
	if r == nil {
		return err
	}
	v.headers = r.Headers.For(v.sitePath(), v.origin.Own == "")
	maps.DeleteFunc(v.headers, func(name string, _ []string) bool { return v.o.Fixed[name] != nil })
	v.tags.AddSiteTags(v.headers[cachetag.Header])
	delete(v.headers, cachetag.Header)
	return nil
}

// dropFileHeaders removes the headers that describe the requested file and its lifetime, when a
// page is sent in its place.
func (v *visit) dropFileHeaders() {
	maps.DeleteFunc(v.headers, func(name string, _ []string) bool {
		return strings.HasSuffix(name, "Cache-Control") || slices.Contains(
			[]string{"Content-Disposition", "Content-Encoding", "Content-Type", "Expires"}, name)
	})
}

// rule returns the rule of _redirects that applies to the request, if any. Published names skip
// invalid lines, of which the publisher was warned. Otherwise the specification requires an error.
func (v *visit) rule(hasFile bool) (website.Match, error) {
	r, err := v.rulesIn(website.RedirectsFile)
	if r == nil {
		return website.Match{}, err
	}
	if !v.isPublished() && len(r.Mistakes) > 0 {
		return website.Match{}, pages.WebsiteMistake(fmt.Errorf("could not parse %w", r.Mistakes[0]))
	}
	return r.Redirects.Choose(v.sitePath(), hasFile, lookAhead{v}), nil
}

// lookAhead tells the rules how the gateway would serve the client's next request.
type lookAhead struct{ v *visit }

// Look implements website.Site. It mirrors the redirects of visit.show.
func (l lookAhead) Look(path string) (hasFile bool, moved string) {
	below := partsOf(path)
	p, err := l.v.find(below)
	bare, hasSlash := strings.CutSuffix(path, "/")
	switch {
	case err != nil:
	case hasSlash && isCleanURL(below, p):
		moved = bare
	case !hasSlash && p.Kind == hot.Directory:
		moved = path + "/"
	}
	return !l.v.lacksFile(p, err), moved
}

// IsHere implements website.Site. The gateway redirects a domain's twin with or without www to it,
// unless the name has both.
func (l lookAhead) IsHere(host string) bool {
	here := l.v.path.Segments()[1]
	host = strings.ToLower(host)
	isTwin := host == "www."+here || here == "www."+host
	return l.v.origin.Own != "" &&
		(host == here || isTwin && !slices.Contains(l.v.name.Addresses, host))
}
