package console_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// amongObjects returns a cluster whose pins are mostly objects, and the CIDs of the others. The
// latest 4,500 are all objects, which is more than a page scans.
func amongObjects() (f *fake, others []string) {
	f = &fake{pins: somePins(6000), overview: api.Overview{Pins: 6000}}
	f.pins.claims = make(map[clusterapi.Cid][]pinset.Claim)
	bucket := pinset.Claim{Owner: authz.ForBucket + "b~1"}
	for i := range f.pins.all {
		p := &f.pins.all[i]
		p.Timestamp = time.Unix(int64(1e9+i), 0)
		p.Name = fmt.Sprintf("%ss3://b/%d", []string{"", authz.PrivatePin}[i%2], i)
		claims := []pinset.Claim{bucket}
		switch {
		case i >= 1500 || i%20 > 0 && i < 1200 || i >= 1200 && i != 1400:
		case i == 20: // somebody has chosen this name
			claims = []pinset.Claim{{}}
		case i == 40: // somebody has pinned the content of an object too
			claims = append(claims, pinset.Claim{Owner: "user anna"})
		default:
			p.Name, claims = fmt.Sprint([]string{"a", "r", "z"}[i%3], " b/ ", i), []pinset.Claim{{}}
		}
		f.pins.claims[p.Cid] = claims
		if !slices.EqualFunc(claims, []pinset.Claim{bucket},
			func(a, b pinset.Claim) bool { return a.Owner == b.Owner }) {
			others = append(others, p.Cid.String())
		}
	}
	slices.Sort(others)
	return f, others
}

// Objects are in no list, count or selection, and do not slow the list down.
func TestObjectsAreNotContent(t *testing.T) {
	f, want := amongObjects()
	c := newConsole(t, f)
	for began := time.Now(); !strings.Contains(get(c, "/ui/pins").Body.String(), "61 pins"); {
		if time.Since(began) > time.Minute {
			t.Fatal("the list does not count 61 pins")
		}
	}
	f.pins.scanned = 0
	page := get(c, "/ui/pins", "HX-Request", "true").Body.String()
	if rows := strings.Count(page, `<li id="pin-`); rows != 50 || f.pins.scanned > 2000 {
		t.Errorf("the first page has %d rows, and has read %d pins", rows, f.pins.scanned)
	}
	for _, query := range []string{"", "sort=name", "sort=size", "state=held", "q=b/"} {
		got, _ := walk(t, c, "/ui/pins?"+query, "later")
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%q lists %d pins, want %d", query, len(got), len(want))
		}
	}
	postForm(c, "/ui/pins/selected", url.Values{"all": {"1"}, "do": {"retry"},
		"search": {"/ui/pins?q=b/"}})
	if len(f.pins.asked) != len(want) {
		t.Errorf("the selection has %d pins, want %d", len(f.pins.asked), len(want))
	}
}

// The history names the bucket, and not its objects.
func TestHistoryOfObjects(t *testing.T) {
	now := time.Now()
	f := &fake{overview: api.Overview{At: now}, recent: []api.Event{
		{Type: api.EventPinned, Cid: "one", Name: "s3://trips/one", By: "user anna", At: now},
		{Type: api.EventPinned, Cid: "two", Name: authz.PrivatePin + "s3://trips", By: "user anna",
			At: now},
		{Type: api.EventUnpinned, Cid: "one", By: "user anna", At: now},
	}}
	page := get(newConsole(t, f), "/ui/history").Body.String()
	if strings.Contains(page, "s3://") || strings.Contains(page, "unpinned") ||
		strings.Count(page, "the bucket trips") != 1 {
		t.Errorf("the history is %s", page)
	}
}

// Names and pins are found by the same rules.
func TestSearchIgnoresAccentsAndOrder(t *testing.T) {
	f := &fake{pins: somePins(2), names: names{all: []api.Name{{IPNS: "k", Label: "offer",
		Title: "Angebot Mu\u0308ller", Versions: []api.Version{{Cid: exampleCID}}}}}}
	f.pins.all[0].Name, f.pins.all[0].Metadata = "Müller", map[string]string{"Größe": "Angebot"}
	for search, want := range map[string]int{"muller angebot": 2, "GROSSE=angebot": 1,
		"muller x": 0} {
		page := get(newConsole(t, f), "/ui/pins?q="+url.QueryEscape(search)).Body.String()
		got := strings.Count(page, `<li id="pin-`) + strings.Count(page, `<li id="name-`)
		if got != want {
			t.Errorf("%q finds %d, want %d", search, got, want)
		}
	}
}
