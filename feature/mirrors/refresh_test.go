package mirrors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

func TestLimitIsFilledWhateverTheSourceClaims(t *testing.T) {
	f := newFixture(t)
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	for name, claim := range map[string]func(uint64) uint64{
		"true":        honest,
		"none":        func(uint64) uint64 { return 0 },
		"too small":   func(uint64) uint64 { return 1 },
		"too large":   func(uint64) uint64 { return 1 << 50 },
		"overflowing": func(uint64) uint64 { return math.MaxInt64 },
		"random":      func(uint64) uint64 { return 1 << random.IntN(40) },
	} {
		root := f.tree(claim, 3, 5, 20)
		got := f.start(api.MirrorRequest{Source: root.Cid().String(), Max: "300KiB"})
		if held := f.pinned().bytes(); got.State != api.MirrorFull || held < got.Max/10*9 {
			t.Errorf("with the sizes %s, %d bytes are pinned for %+v", name, held, got)
		}
		f.expectState(f.change(api.MirrorRequest{Max: "1MiB"}), api.MirrorComplete)
		f.expectWhole(f.pinned(), root)
		f.expectState(f.change(api.MirrorRequest{Max: "100KiB"}), api.MirrorFull)
		f.remove()
	}
}

func TestAgreedPartsCoverTheSource(t *testing.T) {
	f := newFixture(t)
	root, mixed := f.tree(honest, 4, 5, 10),
		append(f.leaves(50), f.tree(honest, 10, 12), f.tree(honest, 30))
	f.serveText(lines(mixed...))
	for _, c := range []struct {
		source, piece string
		roots         []ipld.Node
	}{
		{root.Cid().String(), "", []ipld.Node{root}},
		{root.Cid().String(), "30KiB", []ipld.Node{root}},
		{f.publishedList(mixed...).String(), "", mixed},
		{f.url, "", mixed},
	} {
		all := make(blockSet)
		for k := 1; k <= 5; k++ { // with different limits, and together twice the room
			f.expectState(f.start(api.MirrorRequest{Source: c.source, Piece: c.piece,
				Part: fmt.Sprint(k, "/5"), Max: fmt.Sprint(145+5*k, "KiB")}), api.MirrorFull)
			maps.Copy(all, f.pinned())
			f.remove()
		}
		f.expectWhole(all, c.roots...)
	}
}

func TestNewPartAppliesAtOnce(t *testing.T) {
	f := newFixture(t)
	root := f.tree(honest, 100)
	f.start(api.MirrorRequest{Source: root.Cid().String(), Part: "1/2", Max: "120KiB"})
	all := f.pinned()
	f.change(api.MirrorRequest{Part: "2/2"})
	maps.Copy(all, f.pinned())
	f.expectWhole(all, root)
}

func TestEqualPiecesCountOnce(t *testing.T) {
	f := newFixture(t)
	root := f.tree(honest, 4)
	for range 3 {
		root = f.folder(honest, root, root, root)
	}
	for _, piece := range []string{"1GiB", "10KiB"} {
		got := f.start(api.MirrorRequest{Source: root.Cid().String(), Max: "20KiB", Piece: piece})
		f.expectState(got, api.MirrorComplete)
		if got.Held.Bytes != f.pinned().bytes() {
			t.Errorf("%d bytes are pinned for %+v", f.pinned().bytes(), got)
		}
		f.remove()
	}
}

// The new version of a folder may lie anywhere on the ring.
func TestPiecesOfAChangedFolderAreNotDropped(t *testing.T) {
	f := newFixture(t)
	folders := [][]ipld.Node{f.leaves(30), f.leaves(30), f.leaves(30), f.leaves(30)}
	version := func() string {
		var all []ipld.Node
		for i := range folders {
			folders[i] = append(folders[i], f.leaves(1)...)
			all = append(all, f.folder(honest, folders[i]...))
		}
		return f.folder(honest, all...).Cid().String()
	}
	f.start(api.MirrorRequest{Source: version(), Max: "100KiB", Piece: "100KiB", Part: "1/2"})
	for range 4 {
		f.change(api.MirrorRequest{Source: version()})
		for range 3 {
			f.pass(20 * day)
			f.refresh()
			for _, pin := range f.pins() {
				if pin.MaxDepth != 0 && pin.Metadata[metaDropped] != "" {
					t.Fatalf("%s is still in the source, but counts as dropped", pin.Name)
				}
			}
		}
	}
}

// Each new piece is larger than the old one that a day may replace.
func TestLargePiecesReplaceSmallerOnes(t *testing.T) {
	f := newFixture(t)
	var old, added []ipld.Node
	for range 32 {
		old, added = append(old, f.tree(honest, 3)), append(added, f.tree(honest, 4))
	}
	f.serveText(lines(old...))
	f.start(api.MirrorRequest{Source: f.url, Max: "197KiB", Part: "1/2"})
	f.serveText(lines(slices.Concat(old, added)...))
	if got := f.refresh(); f.pinned().count(old...) != len(old)-1 {
		t.Errorf("%d old pieces are left in %+v", f.pinned().count(old...), got)
	}
}

func TestUnchangedSourceCostsOneEntryAndNoDownload(t *testing.T) {
	f := newFixture(t)
	roots := f.leaves(20)
	var conditional atomic.Bool
	f.serve(func(w http.ResponseWriter, r *http.Request) {
		conditional.Store(r.Header.Get("If-None-Match") == `"1"`)
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(lines(roots...)))
	})
	for _, source := range []string{f.url, f.publishedList(roots...).String()} {
		first, run := f.start(api.MirrorRequest{Source: source}), f.record().Run
		if next := f.refresh(); f.record().Run != run || !next.Refreshed.After(first.Refreshed) ||
			next.MirrorTotals != first.MirrorTotals || source == f.url && !conditional.Load() {
			t.Errorf("the second refresh of %s did more than store its time: %+v", source, next)
		}
		events := len(f.m.state.RecentEvents(1000))
		f.pass(day)
		if f.refresh(); f.record().Run == run || len(f.m.state.RecentEvents(1000)) != events {
			t.Errorf("the recheck of %s did not run, or has changed pins", source)
		}
		f.remove()
	}
}

func TestOnlyTheCurrentListIsKeptUnlessItShrinks(t *testing.T) {
	f := newFixture(t)
	roots := f.leaves(40)
	first, second, third := f.publishedList(roots[1:]...), f.publishedList(roots...),
		f.publishedList(roots[0])
	f.start(api.MirrorRequest{Source: first.String()})
	f.change(api.MirrorRequest{Source: second.String()})
	f.change(api.MirrorRequest{Source: third.String()})
	if held := f.pinned(); held[first] != 0 || held[second] == 0 || held[third] == 0 {
		t.Errorf("the lists have %d, %d and %d pinned bytes", held[first], held[second], held[third])
	}
}

func TestQuotas(t *testing.T) {
	f := newFixture(t)
	f.serveText(lines(f.leaves(30)...))
	for _, quota := range []authz.Owner{{Name: "a", MaxBytes: 10 * leafSize},
		{Name: "b", MaxPins: 10}} {
		f.quota, f.ctx = quota, authz.WithOwner(f.ctx, quota)
		f.start(api.MirrorRequest{Source: f.url, Max: "1GB"})
		got := f.change(api.MirrorRequest{Part: "1/2"})
		if f.expectProblem(got, "quota"); got.Held.Pieces != 10 || f.record().NewPart {
			t.Errorf("with the quota %+v the mirror is %+v", quota, got)
		}
		f.remove()
	}
}

// The direct claim on an opened block neither weakens another owner's pin, nor pays for it.
func TestOtherClaimsStay(t *testing.T) {
	f := newFixture(t)
	root := f.tree(honest, 30)
	await, err := f.m.peer.Pinset().ForNode().PinAndCommit(f.ctx, root.Cid(),
		clusterapi.PinModeRecursive, "mirror m: mine", true)
	testkit.Must(t, err)
	testkit.Must(t, await(f.ctx))
	f.quota = authz.Owner{Name: "ann", MaxBytes: 20 * leafSize}
	f.ctx = authz.WithOwner(f.ctx, f.quota)
	got := f.start(api.MirrorRequest{Source: root.Cid().String()})
	f.expectState(got, api.MirrorFull)
	if usage, err := f.m.state.Usage(f.ctx, "ann"); err != nil || usage.Bytes != got.Held.Bytes {
		t.Errorf("the account pays %+v for %+v (%v)", usage, got, err)
	}
	var status clusterapi.IPFSPinStatus // during a commit, because the reconciler would repair it
	block := claim{content: content{Cid: root.Cid(), Direct: true}}
	err = f.m.peer.Pinset().ClaimStored(f.ctx, f.record().owner(),
		[]pins.MeasuredPin{{Pin: block.pin(f.record())}},
		func(ctx context.Context) (_ []pinset.Op, err error) {
			status, err = f.m.peer.LocalPins().Status(ctx, root.Cid())
			return nil, err
		})
	f.remove()
	if left := f.pins(); len(left) != 1 || left[0].Name != "mirror m: mine" ||
		status != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("the local pin was %v (%v), and these pins are left: %v", status, err, left)
	}
}

func TestRemovalBesideLargeClaims(t *testing.T) {
	f := newFixture(t)
	roots := f.leaves(150)
	f.serveText(lines(roots...))
	f.start(api.MirrorRequest{Source: f.url})
	large := clusterapi.PinOptions{Metadata: map[string]string{
		"a": strings.Repeat("x", pinset.MaxCallBytes/140)}}
	for _, root := range roots {
		_, err := f.m.peer.Pinset().Pin(f.ctx, clusterapi.NewCid(root.Cid()), large)
		testkit.Must(t, err)
	}
	if f.remove(); len(f.pinned()) != 0 || len(f.pins()) != len(roots) {
		t.Errorf("the mirror has %d of %d pins", len(f.pinned()), len(f.pins()))
	}
}

// A former leader may still be sending batches.
func TestSupersededWorkChangesNothing(t *testing.T) {
	f := newFixture(t)
	f.serveText(lines(f.leaves(3)...))
	f.start(api.MirrorRequest{Source: f.url})
	for name, supersede := range map[string]func(){
		"a refresh":  func() { f.pass(day); f.refresh() },
		"a request":  func() { f.change(api.MirrorRequest{}) },
		"a namesake": func() { f.remove(); f.start(api.MirrorRequest{Source: f.url}) },
	} {
		old := f.record()
		claims, err := f.m.readClaims(f.ctx, old)
		testkit.Must(t, err)
		supersede()
		_, commitErr := f.m.replaceOps(f.ctx, old, claimChange{})
		errs := []error{commitErr, f.m.release(f.ctx, old, claims), f.m.refresh(f.ctx, old)}
		if slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, errSuperseded) }) ||
			len(f.pins()) != 3 {
			t.Errorf("after %s: %v, and %d pins", name, errs, len(f.pins()))
		}
	}
}
