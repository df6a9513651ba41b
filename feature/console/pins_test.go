package console_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

var links = map[string]*regexp.Regexp{
	"earlier": regexp.MustCompile(`id="earlier" rel="prev" href="([^"]*)"`),
	"later":   regexp.MustCompile(`id="later" rel="next" href="([^"]*)"`),
}

// walk follows the links to the next or previous pages. It returns the CIDs of all pages, and the
// URL of the last one.
func walk(t *testing.T, h http.Handler, from, kind string) (cids []string, last string) {
	t.Helper()
	for pages := 0; ; pages++ {
		w := get(h, from)
		if w.Code != http.StatusOK || pages > 1000 {
			t.Fatalf("page %d at %s: %d %s", pages, from, w.Code, w.Body)
		}
		var page []string
		for _, found := range regexp.MustCompile(`id="pin-(\w+)"`).FindAllStringSubmatch(
			w.Body.String(), -1) {
			page = append(page, found[1])
		}
		if kind == "earlier" {
			cids = append(page, cids...)
		} else {
			cids = append(cids, page...)
		}
		next := links[kind].FindStringSubmatch(w.Body.String())
		if next == nil {
			return cids, from
		}
		from = strings.ReplaceAll(next[1], "&amp;", "&")
	}
}

// The pages of a search list each match once, in the same order forward and backward.
func TestPinsArePaged(t *testing.T) {
	f := somePins(1234)
	for i := range 700 {
		f.status[f.all[i].Cid] = []clusterapi.TrackerStatus{clusterapi.TrackerStatusPinQueued,
			clusterapi.TrackerStatusPinError}[i%2]
	}
	c := newConsole(t, &fake{pins: f})
	for query, want := range map[string]int{
		"": 1234, "?name=even": 617, "?q=third=1": 411, "?q=third%3D1&name=odd": 206,
		"?q=third": 1234, "?state=held": 534,
		"?state=unfinished": 700, "?state=error": 350, "?state=waiting&name=even": 350,
		"?state=fetching": 0, "?state=error&name=even": 0,
		"?state=error&q=third=2": 116, "?name=nobody": 0, "?state=held&name=odd+12": 17,
	} {
		forward, last := walk(t, c, "/ui/pins"+query, "later")
		back, _ := walk(t, c, last, "earlier")
		distinct := slices.Compact(slices.Sorted(slices.Values(forward)))
		if len(forward) != want || len(distinct) != want || !slices.Equal(forward, back) {
			t.Errorf("%s: %d pins, %d of them distinct, and %d on the way back; want %d", query,
				len(forward), len(distinct), len(back), want)
		}
	}
}

// A page reads a limited number of pins. If it finds few matches, the next page continues.
func TestPagesAreBounded(t *testing.T) {
	f := somePins(6000)
	c := newConsole(t, &fake{pins: f})
	if get(c, "/ui/pins"); f.scanned > 60 {
		t.Errorf("a page has read %d pins", f.scanned)
	}
	for _, p := range f.all {
		f.status[p.Cid] = clusterapi.TrackerStatusPinError
	}
	f.scanned = 0
	w := get(c, "/ui/pins?state=held")
	if f.scanned > 4200 || links["later"].FindString(w.Body.String()) == "" {
		t.Errorf("an empty page has read %d pins, and says: %s", f.scanned, w.Body)
	}
	if cids, _ := walk(t, c, "/ui/pins?state=held", "later"); len(cids) != 0 {
		t.Errorf("%d pins are stored", len(cids))
	}
	if get(c, "/ui/pins?state=error"); f.scanned > 20000 {
		t.Errorf("the search for failed pins has scanned the whole pinset")
	}
}

// The search finds a pin by its CID in any form.
func TestFindByCID(t *testing.T) {
	f := somePins(2)
	node, err := merkledag.NewRawNode([]byte("x")).Cid().Prefix().Sum([]byte("x"))
	testkit.Must(t, err)
	v0 := cid.NewCidV0(node.Hash())
	f.all = append(f.all, clusterapi.PinCid(clusterapi.NewCid(v0)))
	raw := f.all[0].Cid.String()
	c := newConsole(t, &fake{pins: f})
	v1 := cid.NewCidV1(cid.DagProtobuf, node.Hash())
	base58, err := f.all[0].Cid.StringOfBase('z')
	testkit.Must(t, err)
	for text, found := range map[string]string{
		raw: raw, base58: raw, " " + raw + "\n": raw, "/ipfs/" + raw: raw, "/ipfs/" + raw + "/a/b": raw,
		"ipfs://" + raw + "/x":                         raw,
		"https://gateway.example/ipfs/" + raw + "?x=1": raw,
		"http://" + raw + ".ipfs.gateway.example/a":    raw,
		v0.String(): v0.String(), v1.String(): v0.String(),
	} {
		w := get(c, "/ui/pins?q="+url.QueryEscape(text))
		if w.Code != http.StatusSeeOther || w.Header().Get("Location") != "/ui/pins/"+found {
			t.Errorf("%q: %d %q, want %s", text, w.Code, w.Header().Get("Location"), found)
		}
	}
	other := merkledag.NewRawNode([]byte("not pinned")).Cid().String()
	for query, status := range map[string]int{
		"after=%3F": 400, "before=%3F": 400,
		"state=error&after=%3F": 400, "state=nonsense": 400,
	} {
		w := get(c, "/ui/pins?"+query)
		if w.Code != status || !strings.Contains(w.Body.String(),
			`role="alert"><span class="state bad">`) || strings.Contains(w.Body.String(), "<script src=//") {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
	for query, says := range map[string]string{"q=nonsense": "No matching content",
		"q=" + url.QueryEscape(script): "No matching content", "q=" + other: "is not pinned",
		"q=/ipns/example.com": "No matching content"} {
		if page := get(c, "/ui/pins?"+query).Body.String(); !strings.Contains(page, says) ||
			strings.Contains(page, "<script src=//") {
			t.Errorf("%s: the page does not say %q:\n%s", query, says, page)
		}
	}
	for path, status := range map[string]int{"/ui/pins/nonsense": 400, "/ui/pins/" + other: 404,
		"/ui/pins/" + other + "/unpin": 404, "/ui/pins/" + v1.String(): 200} {
		if w := get(c, path); w.Code != status {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

// postForm sends a form.
func postForm(h http.Handler, path string, form url.Values) *httptest.ResponseRecorder {
	return post(h, path, "application/x-www-form-urlencoded", strings.NewReader(form.Encode()))
}
