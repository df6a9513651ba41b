package console_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

// No route stores a private or undecided upload as public blocks.
func TestPrivateUploadsAreNeverPublic(t *testing.T) {
	file := sent{field: "file", name: "secret", content: "x"}
	for _, path := range []string{"/ui/add", "/ui/names", "/ui/upload"} {
		forms := [][]sent{{{field: "who", content: "me"}, file},
			{{field: "who", content: "link"}, file}, {{field: "who", content: "Me"}, file}}
		if path == "/ui/upload" {
			forms = append(forms, []sent{file}, []sent{file, {field: "who", content: "me"}},
				[]sent{{field: "who", content: "anybody"}, {field: "expires", content: "7d"}, file})
		}
		for _, parts := range forms {
			f := new(fake)
			kind, body := form(parts...)
			if w := post(newConsole(t, f), path, kind, body); w.Code/100 != 4 || len(f.adder.added) > 0 {
				t.Errorf("%s %v: %d, added %q", path, parts, w.Code, f.adder.added)
			}
		}
	}
}

// Every way to publish asks before it breaks a website, and only then.
func TestAsksBeforeBreaking(t *testing.T) {
	for _, path := range []string{"/ui/upload", "/ui/names", "/ui/names/k/replace?path=/"} {
		for _, breaks := range []bool{true, false} {
			f := &fake{names: names{warnings: []api.Warning{{Text: "a <b>problem", Breaks: breaks}},
				all: []api.Name{{IPNS: "k", Versions: []api.Version{{Cid: exampleCID}}}}}}
			kind, body := form(sent{field: "who", content: "anybody"},
				sent{field: "file", name: "dist/index.html", content: "x"})
			w := post(newConsole(t, f), path, kind, body)
			asks := w.Code == http.StatusConflict && strings.Contains(w.Body.String(), "&lt;b&gt;problem")
			if asks != breaks || (len(f.names.asked) == 0) != breaks {
				t.Errorf("%s, breaks %t: %d, changed %q", path, breaks, w.Code, f.names.asked)
			}
		}
	}
}

// An upload of content that is pinned already does not make that pin expire, or reset its options.
func TestUploadsKeepExistingPins(t *testing.T) {
	for _, to := range [][2]string{{"/ui/upload", "anybody"}, {"/ui/upload", "cid"},
		{"/ui/names", ""}, {"/ui/names/k/replace?path=/", ""}} {
		f := &fake{names: names{all: []api.Name{{IPNS: "k",
			Versions: []api.Version{{Cid: exampleCID}}}}}}
		kind, body := form(sent{field: "who", content: to[1]},
			sent{field: "file", name: "d/f", content: "x"})
		if post(newConsole(t, f), to[0], kind, body); !f.adder.isAdd {
			t.Errorf("%q replaces an existing pin", to)
		}
	}
}

// A crafted link cannot put a text of its own into the notice about hidden files.
func TestLeftOutShowsOnlyNames(t *testing.T) {
	page := get(newConsole(t, new(fake)), "/ui/pins?left=.env&left=.call+this+number").Body.String()
	if !strings.Contains(page, "<code>.env</code> and more.") ||
		strings.Contains(page, "this number") {
		t.Errorf("the page is %s", page)
	}
}

// The offer to replace a name holds only for the version that the user was told about.
func TestReplaceExpectsTheShownVersion(t *testing.T) {
	for over, v := range map[string]api.Version{exampleCID: {Cid: exampleCID},
		"/ipns/example.org": {Path: "/ipns/example.org"},
		api.OverNothing:     {Cid: exampleCID, Preview: true}} {
		f := &fake{names: names{all: []api.Name{{IPNS: "k", Label: "dist",
			Versions: []api.Version{v}}}}}
		kind, body := form(sent{field: "who", content: "anybody"},
			sent{field: "file", name: "dist/index.html", content: "x"})
		page := post(newConsole(t, f), "/ui/upload", kind, body).Body.String()
		if !strings.Contains(page, `name="over" value="`+over+`"`) ||
			strings.Contains(page, "last changed") && v.Preview {
			t.Errorf("%+v: the question is %s", v, page)
		}
	}
}

// Add offers the user's own name first, and names the owner of any other.
func TestReplacePrefersTheOwnName(t *testing.T) {
	versions := []api.Version{{Cid: "earlier", File: "Prices.txt"}}
	all := []api.Name{{IPNS: "annas", Label: "prices", Title: "Prices", Account: "user anna",
		Editors: []string{"user ben", "user cy"}, Versions: versions},
		{IPNS: "bens", Label: "prices-2", Title: "Prices", Account: "user ben", Versions: versions}}
	annas := []string{`value="annas"`, "belongs to anna", `value="replace">Replace anna’s`}
	for who, parts := range map[authz.Owner][]string{
		{Name: "user ben", Confined: true}: {`value="bens"`, "!belongs to"},
		{Name: "user ben"}:                 {`value="bens"`, "!belongs to"},
		{Name: "user cy", Confined: true}:  annas,
		{Name: "user root"}:                annas,
	} {
		kind, body := form(sent{field: "who", content: "anybody"},
			sent{field: "file", name: "Prices.txt", content: "x"})
		h := as(who, newConsole(t, &fake{names: names{all: all}}))
		checkPage(t, who.Name, post(h, "/ui/upload", kind, body).Body.String(), parts...)
	}
}

// A hidden file that was chosen by hand reaches nobody, and the user is told.
func TestChosenHiddenFiles(t *testing.T) {
	hidden := sent{field: "file", name: ".env", content: "x"}
	send := func(path, who string, files ...sent) (*fake, *httptest.ResponseRecorder) {
		f := &fake{names: names{all: []api.Name{{IPNS: "k",
			Versions: []api.Version{{Cid: exampleCID}}}}}}
		kind, body := form(append([]sent{{field: "who", content: who}}, files...)...)
		return f, post(newConsole(t, f), path, kind, body)
	}
	for _, to := range [][2]string{{"/ui/upload", "anybody"}, {"/ui/upload", "cid"},
		{"/ui/names/k/replace?path=/", ""}, {"/ui/names/k/upload?path=/", ""}} {
		if f, w := send(to[0], to[1], hidden); w.Code != http.StatusBadRequest ||
			!strings.Contains(w.Body.String(), "hidden files such as") || len(f.adder.added) > 0 {
			t.Errorf("%q: %d, added %q", to, w.Code, f.adder.added)
		}
	}
	for who, notice := range map[string]string{"anybody": "left=.env", "cid": "<code>.env</code>"} {
		f, w := send("/ui/upload", who, hidden, sent{field: "file", name: "a.txt", content: "x"})
		if !slices.Equal(f.adder.added, []string{"a.txt"}) ||
			!strings.Contains(w.Header().Get("Location")+w.Body.String(), notice) {
			t.Errorf("%s: %d, added %q, or no notice", who, w.Code, f.adder.added)
		}
	}
	f, _ := send("/ui/upload", "anybody", sent{field: "file", name: ".output/a", content: "x"})
	if !slices.Contains(f.adder.added, ".output/a") {
		t.Errorf("a chosen folder with a dot: added %q", f.adder.added)
	}
}
