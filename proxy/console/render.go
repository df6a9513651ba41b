package console

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/underlay/underlay/proxy/access"
)

//go:embed templates
var templates embed.FS

// layout is the template around every page. parts has templates that several pages share.
const layout, parts = "layout.html", "parts.html"

// loadPages parses the template of each page, by its file name without extension.
func loadPages(a *assets) (map[string]*template.Template, error) {
	names, err := fs.Glob(templates, "templates/*.html")
	if err != nil {
		return nil, fmt.Errorf("list the console's templates: %w", err)
	}
	pages := make(map[string]*template.Template)
	for _, file := range names {
		if base := path.Base(file); base == layout || base == parts {
			continue
		}
		t, err := template.New(layout).Funcs(functions(a)).ParseFS(templates, "templates/"+layout,
			"templates/"+parts, file)
		if err != nil {
			return nil, fmt.Errorf("parse template %s: %w", file, err)
		}
		pages[strings.TrimSuffix(path.Base(file), ".html")] = t
	}
	return pages, nil
}

// link is a link to a page.
type link struct{ Path, Icon, Title string }

// navigation lists the pages of the main menu.
func navigation() []link {
	return []link{
		{Root, "overview", "Overview"},
		{pinsRoot, "content", "Content"},
		{bucketsRoot, "archive", "Buckets"},
		{historyRoot, "history", "History"},
		{Root + "health", "health", "Health"},
		{adminRoot, "admin", "Admin"},
	}
}

// navigationFor lists the pages of the main menu that the user may open.
func navigationFor(r *http.Request) []link {
	return slices.DeleteFunc(navigation(), func(l link) bool {
		return l.Path == adminRoot && !can(r, adminRoot, access.Admin)
	})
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

// view is the input of the layout template.
type view struct {
	Title   string
	Path    string // of the current entry in Nav
	Nav     []link
	CanAdd  bool
	User    string
	Known   bool // the user has signed in
	Stale   bool // with the last known credentials
	Version string
	Data    any // of the page's own template
}

// show renders a page. It sends nothing before the page is complete, so an error never follows half
// a page. It reports its own errors, and returns nil for the convenience of handlers.
func (c *Console) show(w http.ResponseWriter, r *http.Request, status int, name, title string,
	data any) error {
	var html bytes.Buffer
	v := view{Title: title, Version: c.o.Version, Data: data}
	if name != "signin" {
		who := access.IdentityOf(r.Context())
		v.Path, v.Nav, v.CanAdd = section(r.URL.Path), navigationFor(r), can(r, Root+"add", access.Add)
		v.User, v.Known, v.Stale = userText(who), who.Session || who.Kind == access.KindUser, who.Stale
	}
	err := c.pages[name].ExecuteTemplate(&html, "page", v)
	if err != nil {
		c.o.Logger.Error("cannot render a console page", "page", name, "error", err)
		http.Error(w, "cannot render this page: "+err.Error(), http.StatusInternalServerError)
		return nil
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	// With a length, the browser sees the end of the page while it still uploads.
	w.Header().Set("Content-Length", strconv.Itoa(html.Len()))
	w.WriteHeader(status)
	_, _ = w.Write(html.Bytes()) // fails only if the browser has disconnected
	return nil
}

// userText describes the user and their permissions in the footer.
func userText(user access.Identity) string {
	scopes := cmp.Or(user.Scopes&access.Admin, user.Scopes) // admin includes the others
	switch user.Kind {
	case access.KindAnybody, access.KindCertificate, "":
		return "No sign-in required: you can do everything"
	case access.KindSettings:
		return "Signed in with the admin token of this peer's settings"
	case access.KindKubo:
		return "Signed in as " + user.String()
	case access.KindOIDC:
		return fmt.Sprintf("Signed in as %s (%s)", user.Name, scopes)
	}
	return fmt.Sprintf("Signed in as %s (%s)", user, scopes)
}

// can reports whether the user may send a request to a path that requires these scopes. Pages offer
// only such actions.
func can(r *http.Request, path string, need access.Scopes) bool {
	user := access.IdentityOf(r.Context())
	return user.Kind == "" || user.May(path, need)
}
