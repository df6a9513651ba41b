package mirrors

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// This file has a test for each way in which a source may misbehave.

func TestFailingSourceRemovesNothing(t *testing.T) {
	f := newFixture(t)
	roots, absent := f.leaves(5), f.leaves(1)[0]
	incomplete := f.folder(honest, absent)
	testkit.Must(t, f.m.peer.Node().Blockstore.DeleteBlock(f.ctx, absent.Cid()))
	f.serveText(lines(roots...))
	f.start(api.MirrorRequest{Source: f.url, KeepFor: "0s"})
	text := func(s string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, s) }
	}
	for _, c := range []struct {
		problem, source string
		serve           http.HandlerFunc
	}{
		{"404", f.url, http.NotFound},
		{"empty", f.url, text("")},
		{"empty", f.url, text("[]")},
		{"list", f.url, text("<html>This domain is for sale</html>")},
		{"line 2", f.url, text(lines(roots...)[:80])},
		{"EOF", f.url, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1000")
			fmt.Fprint(w, lines(roots[0]))
		}},
		{"empty", f.folder(honest).Cid().String(), nil},
		{"empty", f.publishedList().String(), nil},
		{"no link named", incomplete.Cid().String() + "/gone", nil},
		{"resolve", "/ipns/" + testkit.PeerID(t).String(), nil},
		{"missing block", absent.Cid().String(), nil},
		{"missing block", f.url, text(lines(incomplete))},
	} {
		if c.problem == "resolve" { // from here on the sources stall
			f.m.bounds.stallTime = 100 * time.Millisecond
		}
		f.serve(c.serve)
		f.pass(100 * day)
		f.expectProblem(f.change(api.MirrorRequest{Source: c.source}), c.problem)
		f.expectWhole(f.pinned(), roots...)
	}
	added := f.leaves(5)
	f.serveText(lines(append(added, absent)...))
	testkit.Await(t, "the available pieces are taken", func() bool {
		return f.refresh().Held.Pieces == len(added)
	})
	if got := f.refresh(); got.Missing.Bytes != leafSize {
		t.Errorf("the missing piece is not estimated: %+v", got)
	}
	f.m.bounds.stallTime = time.Minute
	f.serveText(lines(added...))
	if f.expectState(f.refresh(), api.MirrorComplete); f.pinned().count(roots...) != 0 {
		t.Error("a successful refresh has kept the dropped pieces")
	}
}

func TestDroppedPiecesStayForThirtyDays(t *testing.T) {
	f := newFixture(t)
	old, next := f.leaves(40), f.leaves(40)
	f.serveText(lines(old...))
	f.start(api.MirrorRequest{Source: f.url, Max: "100KiB"})
	for _, step := range []struct {
		after       time.Duration
		list        []ipld.Node
		old, others int
	}{
		{0, next, 40, 10},
		{10 * day, old[:1], 40, 10}, // one returns, and its time begins again
		{0, next, 40, 10},
		{20*day - time.Hour/2, next, 40, 10},
		{time.Hour / 2, next, 1, 40},
		{10 * day, next, 0, 40},
	} {
		f.pass(step.after)
		f.serveText(lines(step.list...))
		got, held := f.refresh(), f.pinned()
		if held.count(old...) != step.old || held.count(next...) != step.others {
			t.Fatalf("after %s, %d old and %d new pieces are pinned for %+v", time.Duration(f.later.Load()),
				held.count(old...), held.count(next...), got)
		}
	}
}

func TestNewPiecesPushOutATwentiethADay(t *testing.T) {
	f := newFixture(t)
	old := f.leaves(100)
	f.serveText(lines(old...))
	f.start(api.MirrorRequest{Source: f.url, Max: "200KiB"})
	all := old
	for _, step := range []struct {
		after    time.Duration
		replaced int
	}{{0, 5}, {0, 0}, {23 * time.Hour, 0}, {time.Hour, 5}} {
		all = slices.Concat(all, f.leaves(100))
		f.serveText(lines(all...))
		f.pass(step.after)
		before := f.pinned()
		got, held := f.change(api.MirrorRequest{Part: "random"}), f.pinned()
		maps.DeleteFunc(before, func(c cid.Cid, _ int) bool { return held[c] != 0 })
		if len(before) != step.replaced || len(held) != len(old) {
			t.Fatalf("%d pieces were replaced, want %d: %+v", len(before), step.replaced, got)
		}
	}
}

func TestOldRecordIsRefused(t *testing.T) {
	f := newFixture(t)
	key, versions := testkit.Key(t), f.leaves(2)
	id, err := peer.IDFromPrivateKey(key)
	testkit.Must(t, err)
	name := ipns.NameFromPeer(id)
	offer := func(version int) { // as the only record that the node finds
		record, err := ipns.NewRecord(key, path.FromCid(versions[version].Cid()), uint64(version),
			time.Now().Add(day), 0)
		testkit.Must(t, err)
		raw, err := ipns.MarshalRecord(record)
		testkit.Must(t, err)
		testkit.Must(t, records.Commit(f.ctx, f.m.state,
			pinset.SetValueOp(space.Record+"/"+name.String(), raw)))
	}
	offer(0)
	f.expectState(f.start(api.MirrorRequest{Source: name.String(), KeepFor: "0s"}), api.MirrorComplete)
	backup := peertest.Backup(t, f.m.peer)
	offer(1)
	f.refresh()
	offer(0)
	f.expectProblem(f.refresh(), "sequence number")
	f.expectProblem(f.start(api.MirrorRequest{Source: name.String(), Max: "1GB"}), "sequence number")
	if held := f.pinned(); held.count(versions[0]) != 0 || held.count(versions[1]) != 1 {
		t.Fatalf("the pinned blocks are %v", held)
	}
	_, err = f.m.peer.Restore(f.ctx, backup)
	testkit.Must(t, err)
	offer(0)
	f.expectProblem(f.refresh(), "sequence number")
	f.expectState(f.change(api.MirrorRequest{Source: name.String()}), api.MirrorComplete)
}

// homeServer returns the URL of a server that must get no request.
func (f *fixture) homeServer() string {
	home := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		f.Errorf("the home network got a request for %s", r.URL)
	}))
	f.Cleanup(home.Close)
	return home.URL
}

func TestOnlyTheTrustedSourceMayBePrivate(t *testing.T) {
	f := newFixture(t)
	home, list := f.homeServer(), lines(f.leaves(1)...)
	f.serve(func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		} else {
			fmt.Fprint(w, list, r.Referer())
		}
	})
	got := f.start(api.MirrorRequest{Source: f.url + "?to=/moved"})
	if f.expectState(got, api.MirrorComplete); got.Source != f.url {
		t.Errorf("the source is shown as %s", got.Source)
	}
	f.expectProblem(f.change(api.MirrorRequest{Source: f.url + "?to=" + home}), "dial_networks")
	_, err := f.m.Change(f.ctx, "m", api.MirrorRequest{Source: home}, false)
	testkit.Must(t, err)
	f.expectProblem(f.refresh(), "dial_networks")
	f.expectProblem(f.change(api.MirrorRequest{}), "dial_networks") // an administrator's refresh
}

func TestListGivesOnlyCIDModeSizeAndName(t *testing.T) {
	f := newFixture(t)
	home, root := f.homeServer(), f.tree(honest, 2)
	f.serveText(fmt.Sprintf(`{"cid": "%[1]s/ipfs/%[2]s", "mode": "direct", "name": "%[3]s\u001b[2J%[4]s",
		"car": "%[1]s/a.car", "origins": ["/ip4/127.0.0.1/tcp/1/p2p/%[5]s"], "user_allocations": ["%[5]s"],
		"copies": 9, "expire_at": "2001-01-01", "metadata": {"mirror-bytes": "0", "a": "b"}, "size": 1}
		{"car": "%[1]s/b.car"}`, home, root.Cid(), authz.PrivatePin, strings.Repeat("ä", 500),
		testkit.PeerID(t)))
	f.expectProblem(f.start(api.MirrorRequest{Source: f.url}), "no CAR files")
	pin := f.pins()[0]
	if !strings.HasPrefix(pin.Name, "mirror m: "+authz.PrivatePin) || len(pin.Name) > 255 ||
		strings.Contains(pin.Name, "\x1b") || pin.MaxDepth != 0 || !pin.IsPinEverywhere() ||
		len(pin.Origins)+len(pin.UserAllocations) > 0 || !pin.ExpireAt.IsZero() ||
		!maps.Equal(pin.Metadata, map[string]string{metaBytes: fmt.Sprint(len(root.RawData()))}) {
		t.Errorf("the pin is %#v", pin)
	}
}

func TestEndlessSourceIsRefusedWhole(t *testing.T) {
	f := newFixture(t)
	kept, many, deep := f.leaves(1), f.leaves(101), f.tree(honest, 3)
	for range f.m.bounds.depth {
		deep = f.folder(honest, deep)
	}
	f.m.bounds.pieces, f.m.bounds.readBytes = 100, 64<<10
	f.serveText(lines(kept...))
	f.start(api.MirrorRequest{Source: f.url, KeepFor: "0s", Piece: "4KiB"})
	endless := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			for _, err := fmt.Fprint(w, lines(many[0])); err == nil; {
				_, err = fmt.Fprint(w, text)
			}
		}
	}
	for _, c := range []struct {
		problem, source string
		serve           http.HandlerFunc
	}{
		{"larger than", f.url, endless("# a comment\n")},
		{"more than 100", f.url, endless(lines(many...))},
		{"more than 100", f.publishedList(many...).String(), nil},
		{"more than 100", f.folder(honest, many...).Cid().String(), nil},
		{"above its pieces", f.folder(honest, slices.Repeat(many[:1], 2000)...).Cid().String(), nil},
		{"64 levels", deep.Cid().String(), nil},
		{"could not be read within", f.url, func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
		}},
	} {
		if strings.HasSuffix(c.problem, "within") {
			f.m.bounds.readTime = 50 * time.Millisecond
		}
		f.serve(c.serve)
		f.expectProblem(f.change(api.MirrorRequest{Source: c.source}), c.problem)
		if held := f.pinned(); len(held) != 1 || held.count(kept...) != 1 {
			t.Fatalf("after the problem %q the pinned blocks are %v", c.problem, held)
		}
	}
}

func TestDeniedContentIsLeftOut(t *testing.T) {
	f := newFixture(t)
	good, bad := f.leaves(3), f.leaves(2)
	root := f.folder(honest, good[0], f.folder(honest, good[1], bad[0]))
	for _, node := range bad { // a fetch would stall
		f.denied.Store(node.Cid(), true)
		testkit.Must(t, f.m.peer.Node().Blockstore.DeleteBlock(f.ctx, node.Cid()))
	}
	f.serveText(lines(root, bad[1], good[2]))
	got := f.start(api.MirrorRequest{Source: f.url})
	if f.expectState(got, api.MirrorComplete); got.Denied != 2 || f.pinned().count(good...) != 3 {
		t.Fatalf("the blocks %v are pinned for %+v", f.pinned(), got)
	}
	f.denied.Store(good[2].Cid(), true)
	f.denied.Store(root.Links()[1].Cid, true) // the opened folder with good[1]
	f.pass(recheckEvery)
	if got := f.refresh(); got.Denied != 3 || f.pinned().count(good...) != 1 {
		t.Errorf("a piece stays after its denial: %+v", got)
	}
	f.denied.Store("/ipns/denied.example", true)
	f.expectProblem(f.change(api.MirrorRequest{Source: "denied.example"}), "denylist")
}
