package console_test

import (
	"net/http"
	"strings"
	"testing"

	wire "github.com/underlay/underlay/api"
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
			f := &fake{names: names{warnings: []wire.Warning{{Text: "a <b>problem", Breaks: breaks}},
				all: []wire.Name{{IPNS: "k", Versions: []wire.Version{{Cid: exampleCID}}}}}}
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
		f := &fake{names: names{all: []wire.Name{{IPNS: "k",
			Versions: []wire.Version{{Cid: exampleCID}}}}}}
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
	for over, v := range map[string]wire.Version{exampleCID: {Cid: exampleCID},
		"/ipns/example.org": {Path: "/ipns/example.org"},
		wire.OverNothing:    {Cid: exampleCID, Preview: true}} {
		f := &fake{names: names{all: []wire.Name{{IPNS: "k", Label: "dist",
			Versions: []wire.Version{v}}}}}
		kind, body := form(sent{field: "who", content: "anybody"},
			sent{field: "file", name: "dist/index.html", content: "x"})
		page := post(newConsole(t, f), "/ui/upload", kind, body).Body.String()
		if !strings.Contains(page, `name="over" value="`+over+`"`) ||
			strings.Contains(page, "last changed") && v.Preview {
			t.Errorf("%+v: the question is %s", v, page)
		}
	}
}
