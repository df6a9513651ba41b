package pages

import (
	"context"
	_ "embed"
	"fmt"
	"html/template"
	"net/http"

	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/textfile"
)

// favicon is the default icon for content that has none. Our pages embed their own.
//
//go:embed html/favicon.png
var favicon []byte

// defaultRobots excludes crawlers from content, because they would make the gateway fetch all of
// IPFS.
const defaultRobots = "User-agent: *\nDisallow: /ipfs/\nDisallow: /ipns/\n"

// builtinPages returns the pages with fixed paths.
func (p *Pages) builtinPages() (map[string]http.Handler, error) {
	robots := []byte(defaultRobots)
	if p.Robots != "" {
		var err error
		robots, err = textfile.Read(p.Robots)
		if err != nil {
			return nil, fmt.Errorf("read robots.txt: %w", err)
		}
	}
	landing, err := p.landing()
	if err != nil {
		return nil, err
	}
	return map[string]http.Handler{
		"/":            landing,
		"/robots.txt":  staticPage("text/plain; charset=utf-8", robots),
		"/favicon.ico": staticPage("image/png", favicon),
	}, nil
}

// ContentRobots serves the robots.txt of content on a subdomain that has none.
func (p *Pages) ContentRobots(w http.ResponseWriter, r *http.Request) {
	page := p.builtin["/robots.txt"]
	if p.Robots == "" {
		page = staticPage("text/plain; charset=utf-8", []byte("User-agent: *\nDisallow: /\n"))
	}
	page.ServeHTTP(w, r)
}

// Has reports whether there is a page at a path.
func (p *Pages) Has(path string) bool {
	_, ok := p.builtin[path]
	return ok
}

// ServeHTTP serves the pages with fixed paths.
func (p *Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	page, ok := p.builtin[r.URL.Path]
	switch {
	case !ok:
		http.NotFound(w, r)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are allowed here", http.StatusMethodNotAllowed)
	default:
		page.ServeHTTP(w, r)
	}
}

func (p *Pages) landing() (http.Handler, error) {
	if p.Redirect != "" {
		return http.RedirectHandler(p.Redirect, http.StatusFound), nil
	}
	if p.Landing != "" {
		page, err := textfile.Read(p.Landing)
		if err != nil {
			return nil, fmt.Errorf("read landing page: %w", err)
		}
		return staticPage("text/html; charset=utf-8", page), nil
	}
	page, err := p.render(context.Background(), "landing.html", struct {
		Style    template.CSS
		PinsOnly bool
	}{p.style, p.PinsOnly})
	if err != nil {
		return nil, err
	}
	ours := staticPage("text/html; charset=utf-8", page)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.SetPageHeaders(w.Header())
		ours.ServeHTTP(w, r)
	}), nil
}

// staticPage serves a constant body.
func staticPage(contentType string, body []byte) http.Handler {
	length := fmt.Sprint(len(body))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", contentType)
		h.Set("Content-Length", length)
		h.Set("Cache-Control", "public, max-age=300")
		cachetag.Ensure(h, r, http.StatusOK)
		h.Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(body) // the client is gone if this fails
	})
}
