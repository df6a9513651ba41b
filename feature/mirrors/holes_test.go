package mirrors

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// lose removes blocks from the origin.
func (f *fixture) lose(nodes ...ipld.Node) {
	for _, node := range nodes {
		testkit.Must(f, f.origin.Remove(f.ctx, node.Cid()))
	}
}

// useOutsideOrigin puts later content on a node that the peer reaches by bitswap.
func (f *fixture) useOutsideOrigin() {
	node := ipfstest.New(f)
	f.origin = node.DAG
	testkit.Must(f, f.m.peer.Node().PeerHost.Connect(f.ctx,
		peer.AddrInfo{ID: node.Identity, Addrs: node.PeerHost.Addrs()}))
}

// The stall time never ends here, so no living file may wait for it.
func TestHolesDelayNoOtherContent(t *testing.T) {
	inFolders := func(f *fixture, files []ipld.Node) (all []ipld.Node) {
		for some := range slices.Chunk(files, 5) {
			all = append(all, f.folder(honest, some...))
		}
		return all
	}
	for name, rootsOf := range map[string]func(*fixture, []ipld.Node) []ipld.Node{
		"in a list":          func(_ *fixture, files []ipld.Node) []ipld.Node { return files },
		"among stored files": func(_ *fixture, files []ipld.Node) []ipld.Node { return files },
		"in many folders":    inFolders,
		"in one piece": func(f *fixture, files []ipld.Node) []ipld.Node {
			return []ipld.Node{f.folder(honest, inFolders(f, files)...)}
		},
		"above the pieces": func(f *fixture, files []ipld.Node) []ipld.Node {
			lost := f.tree(honest, 2)
			f.lose(lost)
			return []ipld.Node{f.folder(func(uint64) uint64 { return 1 << 40 }, lost,
				f.folder(honest, files...))}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if name != "among stored files" {
				f.useOutsideOrigin()
			}
			f.m.bounds.stallTime = time.Hour
			files := f.leaves(600)
			for i := 0; i < len(files); i += 15 { // more than a fetch has workers
				f.lose(files[i])
			}
			f.serveText(lines(rootsOf(f, files)...))
			_, err := f.m.Start(f.ctx, api.MirrorRequest{Name: "m", Source: f.url}, true)
			testkit.Must(t, err)
			r := f.record()
			defer syncs.RunAfter(f.ctx, 0, func(ctx context.Context) { _ = f.m.refresh(ctx, r) })()
			// The patience follows the slowest search, so a busy machine takes many seconds.
			testkit.Eventually(t, 3*time.Minute, "the living files are held", func() bool {
				return f.record().Totals.Held.Bytes >= 560*leafSize && f.pinned().count(files...) == 560
			})
		})
	}
}

func TestHolesAreNamedAndRetried(t *testing.T) {
	f := newFixture(t)
	f.m.bounds.stallTime = 100 * time.Millisecond
	good, lost := f.leaves(10), f.leaves(recordedHoles+20)
	root := f.folder(honest, f.folder(honest, slices.Concat(good, lost)...))
	f.lose(lost...)
	f.start(api.MirrorRequest{Source: root.Cid().String()})
	got := f.refresh()
	f.expectProblem(got, "120 holes")
	if strings.Contains(got.Problem, root.Cid().String()) || got.Holes.Count != len(lost) ||
		len(got.Holes.Blocks) != recordedHoles || !strings.Contains(got.Problem, got.Holes.Blocks[0]) ||
		!strings.Contains(lines(lost...), got.Holes.Blocks[0]) || f.pinned().count(good...) != len(good) {
		t.Fatalf("the mirror is %+v, with the holes %+v", got, got.Holes)
	}
	testkit.Must(t, f.origin.AddMany(f.ctx, lost))
	if got = f.refresh(); got.State != api.MirrorComplete || got.Holes != nil {
		t.Errorf("after the blocks have arrived, the mirror is %+v", got)
	}
	f.expectWhole(f.pinned(), root)
}

func TestHoleWithLinksStopsRemovals(t *testing.T) {
	for name, c := range map[string]struct {
		raw           bool
		end           func(f *fixture, hole ipld.Node)
		before, after int // the pinned files, of one that stays, one that moves, and one that goes
	}{
		"a raw block": {true, func(*fixture, ipld.Node) {}, 1, 1},
		"it arrives": {false, func(f *fixture, hole ipld.Node) {
			testkit.Must(f, f.origin.Add(f.ctx, hole))
		}, 3, 2},
		"it is denied": {false, func(f *fixture, hole ipld.Node) {
			f.denied.Store(hole.Cid(), true)
		}, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			files := f.leaves(3)
			f.start(api.MirrorRequest{Source: f.folder(honest, files...).Cid().String(), KeepFor: "0s"})
			hole := f.folder(honest, files[1])
			if c.raw {
				hole = f.leaves(1)[0]
			}
			f.lose(hole)
			f.m.bounds.stallTime = 100 * time.Millisecond
			got := f.change(api.MirrorRequest{Source: f.folder(honest, files[0], hole).Cid().String()})
			f.expectProblem(got, hole.Cid().String())
			f.pass(100 * day)
			f.refresh()
			before := f.pinned().count(files...)
			c.end(f, hole)
			got = f.refresh()
			if after := f.pinned().count(files...); before != c.before || after != c.after {
				t.Errorf("%d and then %d files are pinned for %+v", before, after, got)
			}
		})
	}
}

// The origin sends only the first block of two new versions, and then vanishes.
func TestEarlierRootStaysKnownWhileAHoleHidesContent(t *testing.T) {
	a := newFixture(t).newArchive(1)
	a.m.bounds.stallTime = 100 * time.Millisecond
	files := a.leaves(10)
	root := a.folder(honest, a.folder(honest, files...))
	a.start(api.MirrorRequest{Source: root.Cid().String(), KeepFor: "0s"})
	var hole ipld.Node
	for range 2 {
		hole = a.folder(honest, append(a.leaves(1), files...)...)
		root = a.folder(honest, hole)
		a.lose(hole)
		a.change(api.MirrorRequest{Source: root.Cid().String()})
	}
	a.serveText("")
	got := a.change(api.MirrorRequest{Source: a.url})
	if a.servedByEarlierRoot(got).count(files...) != len(files) {
		t.Errorf("the earlier root lacks files of %+v", got)
	}
	testkit.Must(t, a.origin.Add(a.ctx, hole))
	if got = a.change(api.MirrorRequest{Source: root.Cid().String()}); got.Notes != "" {
		t.Errorf("after the block has arrived, the mirror is %+v", got)
	}
}
