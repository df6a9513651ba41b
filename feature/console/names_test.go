package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/proxy/fault"
)

// names has fixed names and records changes. The browser tests use real ones.
type names struct {
	console.Sites
	all      []api.Name
	changes  []api.NameChange
	warnings []api.Warning
	taken    int      // how many changes fail because of their label
	asked    []string // addresses of changes
}

func (n *names) List(context.Context) ([]api.Name, error) {
	return append([]api.Name{}, n.all...), nil
}

func (n *names) Get(context.Context, string) (api.Name, error) {
	if len(n.all) == 0 {
		return api.Name{}, fault.With(http.StatusNotFound, errors.New("no such name"))
	}
	return n.all[0], nil
}

func (n *names) History(context.Context, string, int) ([]api.NameChange, error) {
	return n.changes, nil
}

func (n *names) Change(_ context.Context, address string, _ api.NameRequest) (api.Name, error) {
	if n.asked = append(n.asked, address); len(n.asked) <= n.taken {
		return api.Name{}, fault.With(http.StatusConflict, errors.New("taken"))
	}
	return api.Name{IPNS: address}, nil
}

func (n *names) Check(context.Context, string, api.NameRequest) ([]api.Warning, error) {
	return slices.Clone(n.warnings), nil
}

// Every upload gets a free label, whatever its name.
func TestLabels(t *testing.T) {
	for _, c := range []struct {
		file  string
		taken int
		want  string
	}{
		{"Price list.pdf", 0, "price-list"}, {"Café 2.0/menu.txt", 2, "cafe-2-0-3"},
		{"価格表.pdf", 0, "shared"}, {strings.Repeat("x", 200), 9, `x{56}-\w{6}`},
	} {
		kind, body := form(sent{field: "file", name: c.file, content: "x"})
		w := post(newConsole(t, &fake{names: names{taken: c.taken}}), "/ui/names", kind, body)
		if to := w.Header().Get("Location"); !regexp.MustCompile("/" + c.want + `\?`).MatchString(to) {
			t.Errorf("%s: %d to %q, want %s", c.file, w.Code, to, c.want)
		}
	}
}

// Hidden files are not published, even if the user has selected them with all others.
func TestHiddenFilesStayPrivate(t *testing.T) {
	parts := []sent{{field: "wrap", content: "1"}}
	for _, name := range []string{".env", ".well-known/a", "index.html", "sub/.git/config"} {
		parts = append(parts, sent{field: "file", name: name, content: "x"})
	}
	f := new(fake)
	kind, body := form(parts...)
	post(newConsole(t, f), "/ui/names", kind, body)
	if got := strings.Join(f.adder.added, " "); strings.Contains(got, ".env") ||
		strings.Contains(got, ".git") || !strings.Contains(got, ".well-known/a index.html") {
		t.Errorf("published: %s", got)
	}
}

// Names without content have pages too. Titles are escaped, and bad forms change nothing.
func TestUnusualNames(t *testing.T) {
	for what, v := range map[string]api.Version{"only a preview": {Cid: exampleCID, Preview: true},
		"another name": {Path: "/ipns/other"}, "a file": {Cid: exampleCID, File: hostile}} {
		f := &fake{names: names{all: []api.Name{{IPNS: "k", Title: hostile,
			Versions: []api.Version{v}}}}}
		c := newConsole(t, f)
		for _, path := range []string{"/ui/pins", "/ui/pins?q=img&sort=size", "/ui/names/k"} {
			w := get(c, path)
			if page := w.Body.String(); w.Code != http.StatusOK || strings.Contains(page, "<img src=x") ||
				!strings.Contains(page, "&lt;img src=x") {
				t.Errorf("%s, %s: %d %s", what, path, w.Code, page)
			}
		}
		for do, value := range map[string]string{"rename": " ", "keep": "x", "undo": "{", "fly": ""} {
			w := postForm(c, "/ui/names/k", url.Values{"do": {do}, "value": {value}})
			if w.Code != http.StatusBadRequest || len(f.names.asked) > 0 {
				t.Errorf("%s, %s %q: %d, changed %q", what, do, value, w.Code, f.names.asked)
			}
		}
	}
}

// Forms of a page that was opened before a name was taken down do not bring it back.
func TestOutdatedFormsOfAName(t *testing.T) {
	f := &fake{names: names{all: []api.Name{{IPNS: "k", Gone: &api.Takedown{},
		Versions: []api.Version{{Cid: exampleCID}}}},
		changes: []api.NameChange{{IPNS: "k", Undo: &api.NameRequest{Gone: new(false)}}}}}
	c := newConsole(t, f)
	kind, body := form(sent{field: "file", name: "new/file", content: "x"})
	for what, w := range map[string]*httptest.ResponseRecorder{
		"replace": post(c, "/ui/names/k/replace?path=/", kind, body),
		"restore": postForm(c, "/ui/names/k", url.Values{"do": {"return"}, "value": {exampleCID}}),
		"undo": postForm(c, "/ui/names/k",
			url.Values{"do": {"undo"}, "value": {`{"return":"previous"}`}}),
	} {
		if w.Code != http.StatusConflict || len(f.names.asked) > 0 {
			t.Errorf("%s: %d, changed %q", what, w.Code, f.names.asked)
		}
	}
	latest := url.Values{"do": {"undo"}, "value": {`{"gone":false}`}}
	if w := postForm(c, "/ui/names/k", latest); w.Code != http.StatusSeeOther {
		t.Errorf("undo of the latest change: %d", w.Code)
	}
}

// Only the latest change of a name can be undone.
func TestUndoInHistory(t *testing.T) {
	f := &fake{overview: api.Overview{At: noon()}}
	for i := range 5 {
		f.names.changes = append(f.names.changes, api.NameChange{IPNS: fmt.Sprint(i % 2),
			At: noon().Add(-time.Duration(i) * time.Hour), Undo: &api.NameRequest{Title: "x"}})
	}
	if n := strings.Count(get(newConsole(t, f), "/ui/history").Body.String(), "Undo"); n != 2 {
		t.Errorf("%d changes of two names can be undone", n)
	}
}

// The page of a name shows its versions, its owner and its earlier links.
func TestNameDetails(t *testing.T) {
	c := newConsole(t, &fake{names: names{all: []api.Name{{IPNS: "k", Title: "Prices",
		Account: "user ada", Former: []string{"old-prices"}, Versions: []api.Version{
			{Cid: exampleCID, At: noon(), By: "user bob", File: "may.txt"}, {Path: "/ipns/other"}}}}}})
	page := text(get(c, "/ui/names/k").Body.String())
	wantParts(t, page, "11 Mar 2026, 12:00 current bob &middot; may.txt &middot; 5.0 MiB",
		"Date unknown cluster", "Owner ada", "Earlier links old-prices")
}
