package moves

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

func TestAdoptions(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, story := range []struct {
		name string
		tell func(*testing.T, *rig)
	}{
		{"list", adoptList}, {"many problems", listManyProblems}, {"bad files", refuseBadFiles},
		{"gateways", adoptFromGateways}, {"list on the web", adoptListOnTheWeb},
		{"private address", refusePrivateAddress}, {"folder", adoptFolder},
		{"whole lists", refuseWholeLists}, {"notes", noteWhatListsLose}, {"repetition", completePins},
		{"archives", adoptListsOfArchives}, {"redirects", refuseRedirectsToHTTP},
		{"gateway with a query", keepQueryOfGateway}, {"failing gateways", leaveFailingGateways},
		{"outages of downloads", downloadThroughOutages}, {"direct pin", deepenPin},
		{"outages", surviveOutages}, {"Retry-After", obeyRetryAfter}, {"restart", surviveRestart},
		{"service", adoptService}, {"failing services", refuseFailingServices},
		{"cluster", adoptCluster}, {"repository", adoptRepository}, {"bucket", moveThroughBucket},
	} {
		t.Run(story.name, func(t *testing.T) { story.tell(t, r) })
	}
}

// addText stores a raw block without a pin, and returns its CID.
func (r *rig) addText(t *testing.T, text string) string {
	t.Helper()
	c := testkit.BlockCID(text)
	block, err := blocks.NewBlockWithCid([]byte(text), cid.MustParse(c))
	testkit.Must(t, err)
	testkit.Must(t, r.peer.Node().Blocks.AddBlock(t.Context(), block))
	return c
}

func adoptList(t *testing.T, r *rig) {
	named, direct, widened := r.addText(t, "named"), r.addText(t, "direct"), r.addText(t, "widened")
	expired := r.addText(t, "expired")
	list := strings.Join([]string{
		named + " report",
		named + " a second name",
		fmt.Sprintf(`{"cid":%q,"mode":"direct","metadata":{"year":"2026"}}`, direct),
		widened + " direct",
		widened + " recursive",
		fmt.Sprintf(`{"cid":%q,"expire_at":"2020-01-01T00:00:00Z"}`, expired),
		"relative.car",
		fmt.Sprintf(`{"cid":%q,"name":%q}`, expired, strings.Repeat("n", pinBytes)),
	}, "\n")
	r.expect(t, api.MoveRequest{List: list, DryRun: true}, counts{pins: 4, refused: 2})
	if r.isPinned(t, named) {
		t.Error("a dry run has pinned")
	}
	done := r.expect(t, api.MoveRequest{List: list}, counts{pins: 4, refused: 2})
	contains(t, done.Problems, "by absolute path", "too large")
	contains(t, done.Notes, "skipped 1 pin that had expired")
	if pin := r.pinned(t, named); pin.Name != "report" {
		t.Errorf("the pin is called %q, want its first name", pin.Name)
	}
	if pin := r.pinned(t, direct); pin.Mode != clusterapi.PinModeDirect || pin.Metadata["year"] != "2026" {
		t.Errorf("the direct pin has the options %+v", pin.PinOptions)
	}
	if r.pinned(t, widened).Mode != clusterapi.PinModeRecursive || r.isPinned(t, expired) {
		t.Error("want the later recursive pin, and not the expired one")
	}
	r.expect(t, api.MoveRequest{List: list}, counts{pins: 4, known: 4, refused: 2})
}

// The record lists the first problems, and the peer keeps all.
func listManyProblems(t *testing.T, r *rig) {
	const slips = maxListed + 2
	done := r.finish(t, api.MoveRequest{List: strings.Repeat("a slip\n", slips)})
	contains(t, done.Problems, "line 7", "is not a CID")
	file, err := r.Problems(done)
	testkit.Must(t, err)
	defer file.Close()
	lines, err := io.ReadAll(file)
	testkit.Must(t, err)
	if len(done.Problems) != maxListed || bytes.Count(lines, []byte("\n")) != slips {
		t.Errorf("the record has %d problems, and the file has %s", len(done.Problems), lines)
	}
}

func refuseBadFiles(t *testing.T, r *rig) {
	car := testkit.TextCAR("truncated")
	for want, path := range map[string]string{
		"the list is empty":       tempFile(t, "empty", []byte("# a comment\n")),
		"unpack it first":         tempFile(t, "pins.gz", []byte("\x1f\x8b\x08")),
		"is truncated in block 1": tempFile(t, "part", car[:len(car)-1]),
		"has no CAR files":        t.TempDir(),
	} {
		status := r.finish(t, api.MoveRequest{From: path})
		if status.State != api.MoveFailed || !strings.Contains(status.Error, want) {
			t.Errorf("the move is %s with %q, want it to fail with %q", status.State, status.Error, want)
		}
	}
}

// Content comes from the first gateway that sends it, and nothing else is stored.
func adoptFromGateways(t *testing.T, r *rig) {
	root, left, right := testkit.Tree(t, "at a gateway")
	sending := func(car []byte) string {
		return serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(car) })
	}
	q := api.MoveRequest{List: root.Cid().String(), DryRun: true, Gateways: []string{
		serveHTTP(t, http.NotFound),
		sending(testkit.TextCAR("unasked")),
		sending(testkit.CAR([]cid.Cid{root.Cid()}, []blocks.Block{root, left})),
		sending(testkit.CAR([]cid.Cid{root.Cid()}, []blocks.Block{root, left, right})),
	}}
	r.expect(t, q, counts{pins: 1, pending: 1})
	if r.hasBlock(t, root.Cid().String()) {
		t.Error("a dry run has downloaded a block")
	}
	q.DryRun = false
	r.expect(t, q, counts{pins: 1})
	if !r.hasBlock(t, right.Cid().String()) || r.hasBlock(t, testkit.BlockCID("unasked")) {
		t.Error("want all blocks of the pin, and no others")
	}
}

// A list from the web names files relative to its URL, and never those of the peer.
func adoptListOnTheWeb(t *testing.T, r *rig) {
	local := tempFile(t, "local.car", testkit.TextCAR("local"))
	dir := testkit.TempTree(t, map[string][]byte{
		"all/list":    []byte("web.car\n" + local),
		"all/web.car": testkit.TextCAR("on the web"),
	})
	url := serveHTTP(t, http.FileServer(http.Dir(dir)).ServeHTTP)
	done := r.expect(t, api.MoveRequest{From: url + "/all/list"}, counts{pins: 1, refused: 1})
	contains(t, done.Problems, "404")
	if r.pinned(t, testkit.BlockCID("on the web")).Name != "web" {
		t.Error("the pin is not named after its file")
	}
}

func refusePrivateAddress(t *testing.T, r *rig) {
	var asked atomic.Bool
	url := serveHTTP(t, func(http.ResponseWriter, *http.Request) { asked.Store(true) })
	started, err := r.Start(operator(t), api.MoveRequest{From: url + "/list"}, false)
	testkit.Must(t, err)
	contains(t, r.await(t, started.ID, api.MoveStatus.Ended).Error, "api.dial_networks")
	if asked.Load() {
		t.Error("the peer has connected to a private address")
	}
}

func adoptFolder(t *testing.T, r *rig) {
	split, left, right := testkit.Tree(t, "split")
	direct, _, _ := testkit.Tree(t, "only the root")
	dir := testkit.TempTree(t, map[string][]byte{
		"a.car":         testkit.CAR([]cid.Cid{split.Cid()}, []blocks.Block{split, left}),
		"z.car":         testkit.CAR([]cid.Cid{cid.MustParse("bafkqaaa")}, []blocks.Block{right}),
		"below/two.CAR": testkit.TextCAR("first root", "second root"),
		"forged.car":    bytes.Replace(testkit.TextCAR("true"), []byte("true"), []byte("fake"), 1),
		"text.car":      []byte("no archive"),
		"._a.car":       []byte("attributes of macOS"),
		"packed.car.gz": nil,

		direct.Cid().String() + directSuffix: testkit.CAR([]cid.Cid{direct.Cid()},
			[]blocks.Block{direct}),
	})
	testkit.Must(t, os.Symlink("absent", filepath.Join(dir, "dangling.car")))
	want := counts{pins: 4, refused: 3}
	planned := r.expect(t, api.MoveRequest{From: dir, DryRun: true}, want)
	if r.hasBlock(t, split.Cid().String()) {
		t.Error("a dry run has stored a block")
	}
	done := r.expect(t, api.MoveRequest{From: dir}, want)
	if done.Bytes == 0 || done.Bytes != planned.Bytes {
		t.Errorf("copied %d bytes, and planned %d", done.Bytes, planned.Bytes)
	}
	contains(t, done.Problems, "forged.car", "not a CAR file", "dangling.car")
	contains(t, done.Notes, "packed.car.gz: skipped", "no pins.ndjson lists it")
	if r.pinned(t, split.Cid().String()).Name != "a" || r.hasBlock(t, testkit.BlockCID("true")) {
		t.Error("want the split DAG under the name of its file, and no forged block")
	}
	if r.pinned(t, direct.Cid().String()).Mode != clusterapi.PinModeDirect {
		t.Error("the file of a direct pin became a recursive pin")
	}
	want.known = want.pins
	if again := r.expect(t, api.MoveRequest{From: dir}, want); again.Bytes != 0 {
		t.Errorf("a repetition copied %d bytes", again.Bytes)
	}
}
