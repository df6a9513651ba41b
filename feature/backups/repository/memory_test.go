package repository

import (
	"context"
	"fmt"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

// The catalog's caches hide the bytes of a small backup, so this test counts objects. Each CID that
// stays in memory is one.
func TestABackupKeepsNothingForEachBlock(t *testing.T) {
	const files, leaves, budget = 200, 100, 6000
	w := newWorld(t)
	w.packSize = 64 << 10
	const leafSize = 256 // so the packs that are still being uploaded have few CIDs
	var all []ipld.Node
	var last cid.Cid
	for f := range files {
		var below []ipld.Node
		for l := range leaves {
			below = append(below, w.leaf(fmt.Sprint(f, " ", l), leafSize))
		}
		all, last = append(all, w.parent(below...)), below[leaves-1].Cid()
	}
	w.roots = []Root{{Cid: w.parent(all...).Cid()}}
	_, before := testkit.LiveHeap()
	check := func(when string) {
		if _, now := testkit.LiveHeap(); now-before > budget {
			t.Errorf("%s, the backup keeps %d objects, want at most %d", when, now-before, budget)
		}
	}
	w.with(w.dir, func(repo *Repository) {
		_, err := repo.Save(t.Context(), Backup{Cluster: "one", Capture: w.capture,
			CheckChain: func([]Snapshot) error { return nil },
			Block: func(ctx context.Context, c cid.Cid) ([]byte, error) {
				if c == last {
					check("at the last block")
				}
				return w.block(ctx, c)
			},
			Announce: func(context.Context, string) error { check("at the end"); return nil }}, w)
		testkit.Must(t, err)
	})
}
