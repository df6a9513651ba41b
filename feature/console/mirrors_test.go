package console_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

func TestCardsOfMirrors(t *testing.T) {
	c := newConsole(t, withLeader(&clusterAPI{t: t, answers: map[string]string{"GET /mirrors": `[
		{"name": "maps", "source": "https://example.org/maps.txt", "state": "full",
			"held": {"pieces": 1, "bytes": 14}, "missing": {"pieces": 6, "bytes": 86},
			"notes": "one <b>\nanother"},
		{"name": "art", "source": "/ipns/art.example", "state": "failing", "root": "bafyroot",
			"problem": "no <script>", "holes": {"count": 101, "blocks": ["bafyhole"]}}]`}}))
	wantParts(t, get(c, "/ui/").Body.String(),
		"https://example.org/maps.txt", "14 B of about 100 B (14%)", `<rect width="14"`,
		`href="/ui/pins?name=mirror&#43;maps%3A&#43;"`, "Note: one &lt;b&gt;</p>", "Note: another</p>",
		"/ipns/art.example", "no &lt;script&gt;", `:8080/ipfs/bafyroot"`,
		"<summary>101 blocks not found</summary>", "bafyhole", "only the first")
}

// Pieces appear only in the list of their mirror, and do not slow either list down.
func TestPiecesAreNotContent(t *testing.T) {
	f := &fake{pins: somePins(5000), overview: api.Overview{Pins: 5000}}
	f.pins.claims = make(map[clusterapi.Cid][]pinset.Claim)
	piece := pinset.Claim{Owner: authz.ClaimPrefix("mirrors") + "maps ID"}
	for i := range f.pins.all {
		p := &f.pins.all[i]
		p.Name, p.Timestamp = fmt.Sprint("mirror maps: ", i), time.Unix(int64(1e9+i), 0)
		f.pins.claims[p.Cid] = []pinset.Claim{piece}
	}
	adopted, alsoPinned := f.pins.all[0].Cid, f.pins.all[100].Cid
	f.pins.claims[adopted], f.pins.claims[alsoPinned] = []pinset.Claim{{}}, []pinset.Claim{piece, {}}
	c := newConsole(t, f)
	testkit.Eventually(t, time.Minute, "the list counts 2 pins", func() bool {
		return strings.Contains(get(c, "/ui/pins").Body.String(), ">2 pins")
	})
	for query, want := range map[string]int{"": 2, "name=mirror+maps:+": 50} {
		f.pins.scanned = 0
		page := get(c, "/ui/pins?"+query, "HX-Request", "true").Body.String()
		if rows := strings.Count(page, `<li id="pin-`); rows != want || f.pins.scanned > 2000 {
			t.Errorf("%q has %d rows, and has read %d pins", query, rows, f.pins.scanned)
		}
	}
	got, _ := walk(t, c, "/ui/pins?q=maps", "later")
	if !slices.Equal(got, []string{alsoPinned.String(), adopted.String()}) {
		t.Errorf("the search finds %d pins, want 2", len(got))
	}
}
