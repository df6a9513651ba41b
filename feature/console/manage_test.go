package console_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit"
)

// The search finds pins by any part of their names, labels and CIDs.
func TestSearch(t *testing.T) {
	f := somePins(40)
	f.all[7].Name = "Quarterly Report.pdf"
	f.all[9].Metadata = map[string]string{"project": "Harbour", "Owner": "ada"}
	c := newConsole(t, &fake{pins: f})
	id := f.all[11].Cid.String()
	for text, want := range map[string]int{
		"report": 7, "LY REP": 7, "harbour": 9, "project=harb": 9, "owner=ADA": 9, "owner": 9,
		id[10:30]: 11, id[:9] + "…" + id[len(id)-6:]: 11, "even 0012": 12, "no such": -1, "ada=owner": -1,
	} {
		page := get(c, "/ui/pins?q="+url.QueryEscape(text)).Body.String()
		var found []int
		for i, p := range f.all {
			if strings.Contains(page, `id="pin-`+p.Cid.String()) {
				found = append(found, i)
			}
		}
		if !slices.Equal(found, []int{want}) && (want >= 0 || found != nil) {
			t.Errorf("%q finds the pins %d, want %d", text, found, want)
		}
	}
}

// A pin must pass all filters of a search, both in the list and in an action on all results.
func TestFiltersCombine(t *testing.T) {
	f := somePins(3)
	f.all[0].Metadata = map[string]string{"project": "a", "k": "v"}
	f.all[1].Metadata = map[string]string{"project": "a"}
	f.all[2].Metadata = map[string]string{"project": "b", "k": "v"}
	c := newConsole(t, &fake{pins: f})
	for query, want := range map[string]int{
		"project=a": 2, "project=a&q=k=v": 1, "project=a&q=project=b": 0, "q=k=v&name=odd": 0,
	} {
		listed, _ := walk(t, c, "/ui/pins?"+query, "later")
		f.asked = nil
		postForm(c, "/ui/pins/selected", url.Values{"do": {"remove"}, "all": {"1"},
			"search": {"/ui/pins?" + query}})
		removed := strings.Count(strings.Join(f.asked, "; "), "remove ")
		if len(listed) != want || removed != want {
			t.Errorf("%s lists %d pins and removes %d, want %d", query, len(listed), removed, want)
		}
	}
}

// A search with an unsupported filter selects nothing, and not everything.
func TestUnsupportedFilters(t *testing.T) {
	f := somePins(3)
	c := newConsole(t, &fake{pins: f})
	for _, search := range []string{"/ui/pins?meta=k=v", "/ui/pins?cid=" + f.all[0].Cid.String()} {
		if w := get(c, search); w.Code != 400 || !strings.Contains(w.Body.String(), "KEY=VALUE") {
			t.Errorf("%s: %d %s", search, w.Code, w.Body)
		}
		w := postForm(c, "/ui/pins/selected", url.Values{"do": {"remove"}, "all": {"1"},
			"search": {search}})
		if w.Code != 400 || len(f.asked) > 0 {
			t.Errorf("%s: the removal returns %d, and did %q", search, w.Code, f.asked)
		}
	}
}

// Characters that hide the extension of a name are visible on every page.
func TestHiddenCharactersAreShown(t *testing.T) {
	f := somePins(1)
	f.all[0].Name = "invoice-\u202egnp.exe"
	c := newConsole(t, &fake{pins: f})
	for _, path := range []string{"/ui/pins", "/ui/pins/" + f.all[0].Cid.String()} {
		page := get(c, path).Body.String()
		if shown := strings.Count(page, ">invoice-[U&#43;202E]gnp.exe<"); shown == 0 {
			t.Errorf("%s does not show what the name hides:\n%s", path, page)
		}
	}
}

// Each action changes only the selected pins, or all results of a search, and keeps other options.
func TestSelectedPinsAreChanged(t *testing.T) {
	f := somePins(4)
	f.all[1].Metadata = map[string]string{"project": "p", "k": "v"}
	f.all[3].Metadata = map[string]string{"project": "p"}
	c := newConsole(t, &fake{pins: f})
	first, second := f.all[0].Cid.String(), f.all[1].Cid.String()
	for what, sent := range map[string]struct {
		form url.Values
		did  []string
		to   string
	}{
		"remove": {url.Values{"do": {"remove"}, "cid": {first, second}, "search": {"/ui/pins"}},
			[]string{"removal of 2: even 0000 and 1 more", "remove " + first + " in removal1",
				"remove " + second + " in removal1"}, "/ui/pins?done=remove&n=2&undo=removal1"},
		"remove a project": {url.Values{"do": {"remove"}, "all": {"1"}, "search": {"/ui/pins?project=p"}},
			[]string{"removal of 2: Project p", "remove " + second + " in removal1",
				"remove " + f.all[3].Cid.String() + " in removal1"},
			"/ui/pins?done=remove&n=2&undo=removal1"},
		"retry": {url.Values{"do": {"retry"}, "cid": {first}, "search": {"/ui/pins?q=x"}},
			[]string{"recover " + first}, "/ui/pins?q=x&done=retry&n=1"},
		"copies": {url.Values{"do": {"copies"}, "copies": {"2"}, "cid": {second}},
			[]string{"repin " + second + ` "odd 0001" 2-2 [] 0001-01-01 00:00:00 map[k:v project:p]`},
			"/ui/pins?done=copies&n=1"},
		"label": {url.Values{"do": {"label"}, "label": {"k = w"}, "cid": {second}},
			[]string{"repin " + second + ` "odd 0001" -1--1 [] 0001-01-01 00:00:00 map[k:w project:p]`},
			"/ui/pins?done=label&n=1"},
		"no project": {url.Values{"do": {"project"}, "project": {""}, "cid": {second}},
			[]string{"repin " + second + ` "odd 0001" -1--1 [] 0001-01-01 00:00:00 map[k:v]`},
			"/ui/pins?done=project&n=1"},
	} {
		f.asked = nil
		w := postForm(c, "/ui/pins/selected", sent.form)
		slices.Sort(f.asked)
		slices.Sort(sent.did)
		if w.Code != http.StatusSeeOther || w.Header().Get("Location") != sent.to ||
			!slices.Equal(f.asked, sent.did) {
			t.Errorf("%s: %d to %q, did %q, want %q", what, w.Code, w.Header().Get("Location"), f.asked,
				sent.did)
		}
	}
	f.asked = nil
	for what, form := range map[string]url.Values{
		"nothing selected": {"do": {"remove"}}, "no action": {"do": {"x"}, "cid": {first}},
		"no CID": {"do": {"retry"}, "cid": {"x"}}, "no copies": {"do": {"copies"}, "copies": {"3-1"},
			"cid": {first}}, "no end": {"do": {"extend"}, "expires": {"soon"}, "cid": {first}},
		"all that are complete": {"do": {"remove"}, "all": {"1"}, "search": {"/ui/pins?state=held"}},
	} {
		if w := postForm(c, "/ui/pins/selected", form); w.Code != http.StatusBadRequest ||
			len(f.asked) > 0 || !strings.Contains(w.Body.String(), `id="done" class="notice grave"`) {
			t.Errorf("%s: %d, did %q", what, w.Code, f.asked)
		}
	}
	f.fails = consensus.ErrDiskFull
	if w := postForm(c, "/ui/pins/selected", url.Values{"do": {"retry"},
		"cid": {first, second}}); w.Code != http.StatusInsufficientStorage ||
		!strings.Contains(w.Body.String(), "2 of 2 pins not changed") {
		t.Errorf("what has failed: %d %s", w.Code, w.Body)
	}
}

// Thumbnails are JPEGs, whatever the format of the image. Other files have none.
func TestPictures(t *testing.T) {
	wide := image.NewRGBA(image.Rect(0, 0, 400, 100))
	for x := range 400 {
		for y := range 100 {
			wide.SetRGBA(x, y, color.RGBA{R: 200, A: 255})
		}
	}
	var file bytes.Buffer
	testkit.Must(t, png.Encode(&file, wide))
	for what, c := range map[string]struct {
		content, query string
		width          int
	}{
		"small": {file.String(), "", 96}, "large": {file.String(), "?large", 400},
		"markup": {"<svg onload=alert(1)>", "", 0}, "cut off": {file.String()[:60], "", 0},
	} {
		f := &fake{pins: somePins(1), commands: commands{content: c.content}}
		w := get(newConsole(t, f), "/ui/pins/"+f.pins.all[0].Cid.String()+"/picture"+c.query)
		if c.width == 0 {
			if w.Code != http.StatusUnsupportedMediaType {
				t.Errorf("%s: %d", what, w.Code)
			}
			continue
		}
		made, err := jpeg.Decode(w.Body)
		if err != nil || w.Header().Get("Content-Type") != "image/jpeg" {
			t.Fatalf("%s: %d, %v", what, w.Code, err)
		}
		if got := made.Bounds().Size(); got != image.Pt(c.width, c.width/4) {
			t.Errorf("%s: the picture has %v", what, got)
		}
		if r, g, _, _ := made.At(5, 5).RGBA(); r>>8 < 190 || g>>8 > 10 {
			t.Errorf("%s: its colour is %d %d", what, r>>8, g>>8)
		}
	}
}

// A slow image does not delay the thumbnails that are cached already.
func TestCachedPicturesDoNotWait(t *testing.T) {
	var file bytes.Buffer
	testkit.Must(t, png.Encode(&file, image.NewRGBA(image.Rect(0, 0, 8, 8))))
	f := &fake{pins: somePins(2), commands: commands{content: file.String()}}
	c := newConsole(t, f)
	thumbnail := func(i int) int {
		return get(c, "/ui/pins/"+f.pins.all[i].Cid.String()+"/picture").Code
	}
	thumbnail(0)
	cached := make(chan int, 1)
	f.commands.onCat = func() {
		go func() { cached <- thumbnail(0) }()
		select {
		case status := <-cached:
			if status != http.StatusOK {
				t.Errorf("the cached thumbnail has status %d", status)
			}
		case <-time.After(10 * time.Second):
			t.Error("the cached thumbnail waits for another image")
		}
	}
	if status := thumbnail(1); status != http.StatusOK {
		t.Errorf("the second thumbnail has status %d", status)
	}
}

// Photos are shown upright for all camera orientations. The red left side of the image moves to
// another side.
func TestPhotosStandUpright(t *testing.T) {
	scene := image.NewRGBA(image.Rect(0, 0, 64, 32))
	for x := range 16 {
		for y := range 32 {
			scene.SetRGBA(x, y, color.RGBA{R: 255, A: 255})
		}
	}
	var file bytes.Buffer
	testkit.Must(t, jpeg.Encode(&file, scene, nil))
	for orientation, red := range map[byte]image.Point{1: {4, 16}, 2: {60, 16}, 3: {60, 16},
		4: {4, 16},
		5: {16, 4}, 6: {16, 4}, 7: {16, 60}, 8: {16, 60}} {
		exif := "\xff\xe1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00" +
			string([]byte{orientation, 0, 0, 0}) + "\x00\x00\x00\x00"
		f := &fake{pins: somePins(1), commands: commands{content: file.String()[:2] + exif +
			file.String()[2:]}}
		w := get(newConsole(t, f), "/ui/pins/"+f.pins.all[0].Cid.String()+"/picture")
		made, err := jpeg.Decode(w.Body)
		if err != nil {
			t.Fatalf("orientation %d: %d, %v", orientation, w.Code, err)
		}
		if r, _, _, _ := made.At(red.X, red.Y).RGBA(); r>>8 < 200 ||
			(made.Bounds().Dx() == 64) != (orientation < 5) {
			t.Errorf("orientation %d: %v has red %d of a picture of %v", orientation, red, r>>8,
				made.Bounds().Size())
		}
	}
}

// A new version gets the options of the old one.
func TestPinIsReplaced(t *testing.T) {
	f := &fake{pins: somePins(1)}
	old := f.pins.all[0].Cid
	f.pins.all[0].ReplicationFactorMin, f.pins.all[0].ReplicationFactorMax = 2, 3
	c := newConsole(t, f)
	path := "/ui/pins/" + old.String() + "/replace"
	kind, body := form(sent{field: "encoded"}, sent{field: "file", name: "site", content: "x"})
	w := post(c, path, kind, body)
	if want := "/ui/pins/" + exampleCID +
		"?done=replaced&undo=removal1"; w.Code != http.StatusSeeOther ||
		w.Header().Get("Location") != want {
		t.Errorf("%d to %q, want %q", w.Code, w.Header().Get("Location"), want)
	}
	o := f.adder.options
	if o.Get("name") != "even 0000" || o.Get("meta-third") != "0" || o.Get("replication-min") != "2" ||
		o.Get("replication-max") != "3" || o.Get("raw-leaves") != "true" {
		t.Errorf("it was added with %v", o)
	}
	if want := fmt.Sprintf("remove %s in removal1", old); !slices.Contains(f.pins.asked, want) {
		t.Errorf("it did %q", f.pins.asked)
	}
	f.pins.all = append(f.pins.all, examplePin(t))
	postForm(c, "/ui/pins/undo", url.Values{"id": {"removal1"}})
	if slices.Contains(f.pins.asked, "remove "+exampleCID+" in removal1") {
		t.Errorf("undo removes the new version: %q", f.pins.asked)
	}
	f.pins.asked, f.adder.added = nil, nil
	kind, body = form(sent{field: "file", name: "a", content: "x"}, sent{field: "file", name: "b",
		content: "y"})
	if w := post(c, path, kind, body); w.Code != http.StatusBadRequest || len(f.pins.asked) > 0 {
		t.Errorf("two files: %d, did %q", w.Code, f.pins.asked)
	}
}

// An upload of missing content must have the right CID.
func TestMissingFileIsUploaded(t *testing.T) {
	f := &fake{pins: somePins(1)}
	f.pins.status[f.pins.all[0].Cid] = clusterapi.TrackerStatusPinError
	id := f.pins.all[0].Cid.String()
	c := newConsole(t, f)
	if page := get(c, "/ui/pins/"+id).Body.String(); !strings.Contains(page, `id="repair"`) {
		t.Errorf("the page offers no repair:\n%s", page)
	}
	for answer, status := range map[string]int{id: http.StatusSeeOther,
		exampleCID: http.StatusConflict} {
		f.pins.asked, f.commands.content = nil, fmt.Sprintf("{\"Name\":\"x\"}\n{\"Hash\":%q}\n", answer)
		kind, body := form(sent{field: "file", name: "f", content: "x"})
		w := post(c, "/ui/pins/"+id+"/mend", kind, body)
		if w.Code != status || len(f.pins.asked) > 0 != (status == http.StatusSeeOther) {
			t.Errorf("%s: %d, did %q", answer, w.Code, f.pins.asked)
		}
	}
}
