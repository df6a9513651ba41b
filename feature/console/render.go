package console

import (
	"bytes"
	"cmp"
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

//go:embed templates
var templates embed.FS

// layout is the template file around every page. parts is the file with the templates that several
// pages share.
const layout, parts = "layout.html", "parts.html"

// loadPages parses the template of each page, by its file name without extension.
//
// Each page is parsed at its first use, because parsing all of them would delay a peer's start.
func loadPages(a assets) map[string]func() *template.Template {
	shared := sync.OnceValue(func() *template.Template {
		return template.Must(template.New(layout).Funcs(functions(a)).
			ParseFS(templates, "templates/"+layout, "templates/"+parts))
	})
	pages := make(map[string]func() *template.Template)
	entries, _ := templates.ReadDir("templates") // embedded files are always readable
	for _, e := range entries {
		if file := e.Name(); file != layout && file != parts {
			pages[strings.TrimSuffix(file, ".html")] = sync.OnceValue(func() *template.Template {
				return template.Must(template.Must(shared().Clone()).ParseFS(templates, "templates/"+file))
			})
		}
	}
	return pages
}

// anchor is a link to a page of the console.
type anchor struct{ Path, Icon, Title string }

// option is a choice in a form.
type option struct{ Value, Title string }

// navigation lists the pages of the main menu.
func navigation() []anchor {
	return []anchor{
		{Root, "overview", "Overview"},
		{pinsRoot, "content", "Content"},
		{bucketsRoot, "archive", "Buckets"},
		{historyRoot, "history", "History"},
		{Root + "health", "health", "Health"},
		{adminRoot, "admin", "Admin"},
	}
}

// section returns the main menu entry that a page belongs to.
func section(p string) string {
	if p == Root+"events" {
		return historyRoot
	}
	if strings.HasPrefix(p, filesRoot) || strings.HasPrefix(p, namesRoot) {
		return pinsRoot
	}
	for _, l := range navigation() {
		if l.Path != Root && strings.HasPrefix(p, l.Path+"/") {
			return l.Path
		}
	}
	return p
}

// view is the input of all templates. Its methods return the data that many pages share.
type view struct {
	Title string
	Data  any // the input of the page's own template
	// Cluster is the cluster's overview; empty unless withOverview or withLeader has loaded it.
	Cluster api.Overview
	Query   url.Values
	Form    form
	Version string

	// The following fields are empty on the sign-in page.
	Path   string // the path of the active menu entry
	Nav    []anchor
	CanAdd bool
	User   accounts.Identity

	*call
}

// form is the user's input, with the error of the request.
type form struct {
	url.Values
	What  string // the submitted action: the field "do", or else the last element of the URL path
	Fault string
}

// Failed returns the submitted form f if its action is the argument what and has failed. Otherwise
// it returns an empty form.
func (f form) Failed(what string) form {
	if f.What != what || f.Fault == "" {
		return form{}
	}
	return f
}

// SignedIn reports whether the user has a session or a password, and therefore an account page.
func (v view) SignedIn() bool { return v.User.Session || v.HasPassword() }

// HasPassword reports whether the user's credential is a name and password that the cluster stores.
func (v view) HasPassword() bool { return v.User.Kind == accounts.KindUser }

// AddPath returns the URL of the page Add. The URL carries the current page's project, if any.
func (v view) AddPath() string {
	if project := v.Query.Get("project"); project != "" {
		return withQuery(addRoot, url.Values{"project": {project}})
	}
	return addRoot
}

// Now returns the time of the cluster.
func (v view) Now() time.Time { return v.clock.Now() }

// Local returns a time in the browser's time zone.
func (v view) Local(t time.Time) time.Time { return t.In(zoneOf(v.r)) }

// Peer returns the name of a member, or an empty string if there is none with this ID.
func (v view) Peer(id string) string {
	p, _ := v.Cluster.Peer(id)
	return p.Label()
}

// show renders a page. It sends nothing before the page is complete, so an error never follows half
// a page. It reports its own errors, and returns nil for the convenience of handlers.
func (c *call) show(name, title string, data any) error {
	v := view{Title: title, Data: data, Cluster: c.cluster, Query: c.r.URL.Query(), call: c,
		Form:    form{Values: c.form, What: cmp.Or(c.form.Get("do"), path.Base(c.r.URL.Path))},
		Version: c.version}
	if name != "signin" {
		// A tenant's menu omits the pages that show all accounts' resources.
		tenant := c.isTenant()
		v.Path = cmp.Or(c.section, section(c.r.URL.Path))
		v.CanAdd = len(audiences(c)) > 0
		v.User = accounts.IdentityOf(c.ctx)
		v.Nav = slices.DeleteFunc(navigation(), func(l anchor) bool {
			return tenant && l.Path != bucketsRoot ||
				l.Path == adminRoot && !c.can(adminRoot, access.Admin)
		})
	}
	if c.err != nil {
		v.Form.Fault = errorText(c.err)
		c.status = fault.Status(c.err)
		if !c.logged {
			fault.Log(c.logger, "console request failed", c.r, c.err)
		}
		if c.status == http.StatusServiceUnavailable {
			c.w.Header().Set("Retry-After", fault.RetryAfter)
		}
		if c.upload != nil {
			// Close the connection, so that the server need not read the rest of the failed upload.
			c.w.Header().Set("Connection", "close")
		}
	}
	var html bytes.Buffer
	if err := c.templates[name]().ExecuteTemplate(&html, "page", v); err != nil {
		c.logger.Error("cannot render a console page", "page", name, "error", err)
		http.Error(c.w, "cannot render this page: "+err.Error(), http.StatusInternalServerError)
		return nil
	}
	return c.send(c.status, "text/html; charset=utf-8", "no-store", human.VisibleInPage(html.Bytes()))
}
