package mirrors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/test/testkit"
)

func bytesText(n uint64) string { return fmt.Sprint(n, "B") }

// A half mirror still serves nearly half of the new version, and a large one pays the difference.
func TestChangedPieceCostsItsDifference(t *testing.T) {
	width, files, added := testkit.Scaled(64, 256), testkit.Scaled(3000, 100_000),
		testkit.Scaled(10, 320)
	for name, build := range map[string]shape{
		"folders":            folders(40, 10),
		"folders that grow":  folders(40, 9000),
		"sharded":            sharded(width, files, added, 1500),
		"sharded tiny files": sharded(width, files, added, 500),
		"dag-cbor":           cborRecords(false),
		"packages":           packages,
		"moving files":       movingFiles,
		"appended file":      appendedFile,
	} {
		t.Run(name, func(t *testing.T) {
			a := newFixture(t).newArchive(1)
			next := build(a)
			first, second := next(), next()
			for _, label := range []string{" archive", ""} {
				a.expectSmallCost(first, second, label)
			}
		})
	}
}

func (a *archive) expectSmallCost(first, second ipld.Node, label string) {
	size := a.blocksOf(first, nil).bytes()
	for _, q := range []api.MirrorRequest{{Max: bytesText(size / 2), Part: "2/3"},
		{Max: bytesText(size / 2), Part: "2/3", Piece: bytesText(size / 4)},
		{Max: bytesText(size * 30)}} {
		q.Source = a.url
		a.serveText(first.Cid().String() + label)
		a.start(q)
		a.serveText(second.Cid().String() + label)
		got := a.refresh()
		served := a.blocksOf(second, a.pinned()).bytes()
		a.Logf("%.1f %% are served: %+v", 100*float64(served)/float64(size), got.MirrorTotals)
		if served < size*45/100 || got.Dropped.Bytes > size/20 || got.Problem != "" {
			a.Errorf("with the name %q, %d of %d bytes are served by %+v", label, served, size, got)
		}
		if q.Part == "" {
			a.expectWhole(a.pinned(), first, second)
		}
		a.remove()
	}
}

// Content that fits into a piece stays one piece, so a log may be deeper than the limit of levels.
func TestVersionsWithHistoryStayOnePiece(t *testing.T) {
	a := newFixture(t).newArchive(1)
	a.m.bounds.depth = 4
	next := cborRecords(true)(a)
	got := a.start(api.MirrorRequest{Source: next().Cid().String(), Max: "100MB"})
	for range testkit.Scaled(6, 100) {
		next() // the mirror misses this version
		got = a.change(api.MirrorRequest{Source: next().Cid().String()})
	}
	if a.expectState(got, api.MirrorComplete); got.Held.Pieces != 1 || got.Dropped.Bytes > 10_000 {
		t.Errorf("the mirror is %+v", got)
	}
}

// After the daily share is spent, the old versions stay until there is room for the new ones.
func TestRenewalsWaitForTheDailyShare(t *testing.T) {
	a := newFixture(t).newArchive(1)
	next := folders(40, 10)(a)
	got := a.start(api.MirrorRequest{Source: next().Cid().String(), Max: "1900KB", Part: "1/2"})
	var root ipld.Node
	for range 8 {
		root = next()
		got = a.change(api.MirrorRequest{Source: root.Cid().String()})
	}
	if got.Held.Bytes < got.Max/10*9 || !strings.Contains(got.Notes, "old versions") ||
		len(a.alerts()) != 1 {
		t.Fatalf("the mirror is %+v, with the alerts %v", got, a.alerts())
	}
	if served := a.servedByEarlierRoot(got); served.bytes() < got.Max/10*8 {
		t.Errorf("the earlier root leads to %d bytes of %+v", served.bytes(), got)
	}
	a.pass(40 * day)
	got = a.refresh()
	if a.blocksOf(root, a.pinned()).bytes() < got.Max/10*9 || got.Notes != "" || len(a.alerts()) > 0 {
		t.Errorf("later the mirror is %+v", got)
	}
}

// The first change brings more new pieces into the mirror's part than a day may replace.
func TestRingLeavesRoomForTheNextVersion(t *testing.T) {
	a := newFixture(t).newArchive(1)
	old, added := a.folder(honest, a.leaves(400)...), a.leaves(100)
	a.start(api.MirrorRequest{Source: a.folder(honest, old).Cid().String(), Max: "800KiB",
		Part: "1/2"})
	for range 2 {
		root := a.folder(honest, a.folder(honest, added...), old)
		if got := a.change(api.MirrorRequest{Source: root.Cid().String()}); got.Notes != "" {
			t.Errorf("the mirror is %+v", got)
		}
		added = append(added, a.leaves(1)...)
	}
}

// A file that returns within a folder, and leaves again, gets its full time again.
func TestContentThatLeavesAPieceStaysForThirtyDays(t *testing.T) {
	f := newFixture(t)
	files := f.leaves(4)
	f.start(api.MirrorRequest{Source: f.folder(honest, files...).Cid().String()})
	for i, step := range []struct{ from, to, held int }{{0, 2, 4}, {0, 3, 4}, {0, 2, 3}, {0, 2, 3},
		{1, 2, 2}} {
		f.change(api.MirrorRequest{Source: f.folder(honest, files[step.from:step.to]...).Cid().String()})
		if held := f.pinned().count(files...); held != step.held {
			t.Fatalf("after step %d, %d files are pinned", i, held)
		}
		f.pass(20 * day)
	}
}

func TestQuotaPaysTheDifference(t *testing.T) {
	f := newFixture(t)
	files := f.leaves(20)
	f.quota = authz.Owner{Name: "ann", MaxBytes: 1 << 20}
	f.ctx = authz.WithOwner(f.ctx, f.quota)
	f.start(api.MirrorRequest{Source: f.folder(honest, files...).Cid().String(), Max: "1GB"})
	got := f.change(api.MirrorRequest{
		Source: f.folder(honest, slices.Concat(files[1:], f.leaves(1))...).Cid().String()})
	usage, err := f.m.state.Usage(f.ctx, "ann")
	if err != nil || usage.Bytes != f.pinned().bytes() || usage.Pins != 3 {
		t.Errorf("the account pays %+v for %+v (%v)", usage, got, err)
	}
}

func TestDroppedPiecesThatKeepContentOutRaiseAnAlert(t *testing.T) {
	f := newFixture(t)
	f.serveText(lines(f.leaves(20)...))
	f.start(api.MirrorRequest{Source: f.url, Max: "82KiB"})
	for _, step := range []struct {
		keepFor string
		alert   bool
	}{{"30d", false}, {"30d", true}, {"0s", false}} {
		f.serveText(lines(f.leaves(20)...))
		got := f.change(api.MirrorRequest{KeepFor: step.keepFor})
		for _, text := range []string{got.Notes, fmt.Sprint(f.alerts())} {
			if strings.Contains(text, "--keep-for") != step.alert || got.Problem != "" {
				t.Errorf("the mirror %+v says %q", got, text)
			}
		}
	}
}

// Each folder is half a percent larger than the daily share, so no day could replace it whole.
func TestEveryPieceFitsIntoTheDailyShare(t *testing.T) {
	a := newFixture(t).newArchive(1)
	next := folders(40, 10)(a)
	root := next()
	size := a.blocksOf(root, nil).bytes()
	a.start(api.MirrorRequest{Source: root.Cid().String(), Max: bytesText(size / 2), Part: "2/3"})
	for today := range 6 {
		root = next()
		got := a.change(api.MirrorRequest{Source: root.Cid().String()})
		if served := a.blocksOf(root, a.pinned()).bytes(); served < size*2/5 {
			t.Fatalf("on day %d, %d of %d bytes are served by %+v", today, served, size, got)
		}
		a.pass(day + time.Minute)
	}
}

// Links in dag-cbor have no sizes, and the old blocks that a mirror keeps are no measure for them.
func TestDroppedBlocksDoNotInflateTheShare(t *testing.T) {
	a := newFixture(t).newArchive(1)
	next := cborRecords(false)(a)
	got := a.start(api.MirrorRequest{Source: next().Cid().String(), Max: "2MB"})
	for range 8 {
		got = a.change(api.MirrorRequest{Source: next().Cid().String()})
	}
	if percent := human.MirrorPercent(got); percent < 45 || percent > 52 {
		t.Errorf("half of the source counts as %d %%: %+v", percent, got)
	}
}

// The folders are opened, so only their new blocks wait for room, and all files stay listed.
func TestEarlierRootStaysKnownWhileFoldersWait(t *testing.T) {
	a := newFixture(t).newArchive(1)
	files := a.files(100, 20_000)
	got := a.start(api.MirrorRequest{Source: a.folder(honest, files...).Cid().String(), Max: "1MB"})
	for !strings.Contains(got.Notes, "old versions") && len(files) < 200 {
		files = append(files, a.file(10))
		got = a.change(api.MirrorRequest{Source: a.folder(honest, files...).Cid().String()})
	}
	if served := a.servedByEarlierRoot(got); served.bytes() < got.Max/10*8 {
		t.Errorf("the earlier root leads to %d bytes of %+v", served.bytes(), got)
	}
}

// A batch may take the records of a page and postpone the page's own block, and the mirror may then
// be full. The records are still in the source, although no claim leads to them.
func TestClaimsBelowAnUnclaimedBlockAreNotDropped(t *testing.T) {
	a := newFixture(t).newArchive(1)
	next := cborRecords(false)(a)
	for _, label := range []string{" archive", ""} {
		a.serveText(next().Cid().String() + label)
		a.start(api.MirrorRequest{Source: a.url, Max: "1MB", Part: "2/5"})
		claims, err := a.m.readClaims(a.ctx, a.record())
		testkit.Must(t, err)
		pages := slices.DeleteFunc(claims, func(c *claim) bool {
			return !c.Direct || strings.Count(c.Label, "/") != 2
		})
		testkit.Must(t, a.m.release(a.ctx, a.record(), pages[:3]))
		a.serveText(next().Cid().String() + label)
		if got := a.refresh(); got.Dropped.Bytes >= 20_000 {
			t.Errorf("with the name %q, records count as dropped: %+v", label, got.MirrorTotals)
		}
		a.remove()
	}
}
