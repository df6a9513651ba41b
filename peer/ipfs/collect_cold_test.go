package ipfs

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// restartIn restarts the node in a round that does not end during the test.
func (n *coldNode) restartIn(round int) {
	n.shutDown()
	setRound(n, n.repo, round)
	n.round = time.Hour
	n.start()
	n.awaitNoDoubt()
	n.stop() // so that all requests are the test's
}

// collectCold is one run of that loop. It reports whether caches must drop their blocks.
func (n *coldNode) collectCold(fetchedAll bool) (noted bool) {
	n.Helper()
	before := n.place.Counts().Get.Requests
	testkit.Must(n, n.maintainer.collectCold(n.Context(), MaintenanceHooks{
		DropUnwanted:  func(context.Context) error { return nil },
		HasFetchedAll: func(context.Context) bool { return fetchedAll },
		NoteRemoval:   func() { noted = true }}))
	if gets := n.place.Counts().Get.Requests - before; gets > 0 {
		n.Errorf("the collection has sent %d GETs", gets)
	}
	return noted
}

// expect looks for the blocks of some trees without using them.
func (n *coldNode) expect(when string, here bool, trees ...tree) {
	n.Helper()
	for i, tr := range trees {
		for _, c := range tr.cids() {
			has, err := n.node.Blockstore.Has(blocks.CacheOnly(n.Context()), c)
			if has != here || err != nil {
				n.Errorf("%s, a block of tree %d is stored: %t, %v", when, i, has, err)
			}
		}
	}
}

// Garbage goes when two collections in a row have found it, and nobody has used it in between.
func TestWeeklyCollection(t *testing.T) {
	t.Parallel()
	n, ctx := newColdNode(t), t.Context()
	var leaves []cid.Cid
	add := func(name string) tree {
		tr := addTree(t, n.node, name)
		leaves = append(leaves, tr.left.Cid(), tr.right.Cid())
		return tr
	}
	pinned, late, garbage, used, back := n.pin(add("pinned")), n.pin(add("late")), add("garbage"),
		add("used"), add("pinned for a week")
	n.cool(leaves...)
	week := func(round int) { n.restartIn(round); n.collectCold(true) }

	week(weekRounds)
	testkit.Must(t, n.pins.Unpin(ctx, late.root.Cid()))
	stored(t, n.node, used.cids()...)
	n.pin(back) // which uses no block, as with a base
	week(2*weekRounds - 1)
	n.expect("in the first week", true, pinned, late, garbage, used, back)
	week(2 * weekRounds)
	n.collectCold(true)
	n.expect("in the second week", false, garbage)
	n.expect("in the second week", true, pinned, late, used, back)
	testkit.Must(t, n.pins.Unpin(ctx, back.root.Cid()))
	week(3 * weekRounds)
	n.expect("in the third week", false, late, used)
	n.expect("in the third week", true, pinned, back)
}

// Removed blocks that have come back go again within hours, but not before the peer has its pins.
func TestRevivedBlocksGoAgain(t *testing.T) {
	t.Parallel()
	for name, revive := range map[string]func(n *coldNode, older string){
		"a rebuilt index": func(n *coldNode, _ string) {
			testkit.Must(n, os.RemoveAll(filepath.Join(n.repo, blocks.Dir, "index-1")))
		},
		"a restored disk": func(n *coldNode, older string) { n.repo = older },
	} {
		t.Run(name, func(t *testing.T) {
			n, older := newColdNode(t), filepath.Join(t.TempDir(), "ipfs")
			pinned := n.pin(n.addCold("pinned"))
			n.shutDown()
			testkit.Must(t, os.CopyFS(older, os.DirFS(n.repo)))
			n.start()
			removed, awaited := n.addCold("taken down"), n.pin(n.addCold("awaited"))
			collect(t, n.maintainer)
			n.shutDown()
			revive(n, older)
			n.restartIn(10)
			testkit.Must(t, n.store.ListCold(t.Context()))
			n.collectCold(true)
			leaves := func(tr tree) tree { return tree{tr.left, tr.left, tr.right} }
			n.expect("at first", true, leaves(removed), leaves(awaited))

			n.restartIn(10 + revivedRounds)
			n.collectCold(false)
			n.expect("while pins are missing", true, leaves(removed), leaves(awaited))
			testkit.Must(t, n.node.DAG.Add(t.Context(), awaited.root)) // as from a member
			n.pin(awaited)
			recent := addTree(t, n.node, "to be pinned")
			if !n.collectCold(true) || n.collectCold(true) {
				t.Error("the caches are not told exactly once")
			}
			n.expect("in the end", false, removed)
			n.expect("in the end", true, pinned, awaited, recent)
		})
	}
}
