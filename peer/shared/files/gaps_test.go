package files

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/test/testkit"
)

func folderOf(t *testing.T, name string, entry ipld.Node) *merkledag.ProtoNode {
	dir := unixfs.EmptyDirNode()
	testkit.Must(t, dir.AddNodeLink(name, entry))
	return dir
}

// restore commits the root of an account's tree without its blocks.
func (r rig) restore(ctx context.Context, account string, root cid.Cid) {
	testkit.Must(r.t,
		records.Commit(ctx, r.opts.Consensus, r.trees.Put(idOf(account), treeRecord{root})))
}

func (r rig) serve(ctx context.Context) {
	var serving sync.WaitGroup
	r.t.Cleanup(serving.Wait)
	serving.Go(func() { _ = r.Serve(ctx) }) // it ends with the test
}

// Blocks that reach one member after their tree reach the other members too.
func TestLateBlocksAreFetched(t *testing.T) {
	for name, row := range map[string]struct {
		early           int // the number of blocks that precede the tree, from the root down
		restart, change bool
	}{
		"root": {}, "file": {early: 2}, "after a restart": {early: 1, restart: true},
		"below a later change": {early: 1, change: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, ctx := newRig(t), authz.AsOperator(t.Context())
			follower, inner := r.another(), folderOf(t, "file", leaf("late"))
			nodes := []ipld.Node{folderOf(t, "folder", inner), inner, leaf("late")}
			testkit.Must(t, dags.LocalDAG(r.blocks).AddMany(ctx, nodes[:row.early]))
			r.restore(ctx, "", nodes[0].Cid())
			testkit.Must(t, follower.followAll(ctx))
			want := "folder"
			if row.change {
				want += " later"
				testkit.Must(t, r.put(ctx, "later", "content"))
				testkit.Must(t, follower.followAll(ctx))
			}
			if row.restart {
				testkit.Must(t, follower.Close())
				follower = open(t, follower.opts)
			}
			testkit.Must(t, dags.LocalDAG(r.blocks).AddMany(ctx, nodes))
			if whole, err := follower.IsComplete(ctx); whole || err != nil {
				t.Errorf("the follower lets the only holder leave: %t, %v", whole, err)
			}
			follower.serve(ctx)
			testkit.Eventually(t, 20*time.Second, "the follower has the tree", func() bool {
				has, _ := follower.blocks.Has(ctx, leaf("late").Cid())
				whole, _ := follower.IsComplete(ctx)
				return has && whole
			})
			follower.expect(ctx, want)
		})
	}
}

func TestLostTreeIsReplaced(t *testing.T) {
	for name, owner := range map[string]authz.Owner{
		"operator": {},
		"tenant":   {Name: "bob", Confined: true, Tenant: true, MaxBytes: 1000},
	} {
		t.Run(name, func(t *testing.T) {
			r, ctx := newRig(t), authz.WithOwner(t.Context(), owner)
			lost, large := folderOf(t, "lost", leaf("lost")), leaf(strings.Repeat("x", 1000))
			saved, tooLarge := folderOf(t, "saved", leaf("saved")), folderOf(t, "large", large)
			testkit.Must(t, dags.LocalDAG(r.blocks).AddMany(ctx,
				[]ipld.Node{saved, leaf("saved"), tooLarge, large}))
			r.restore(authz.AsOperator(ctx), owner.Name, lost.Cid())
			if owner.MaxBytes == 0 { // each row waits for the lost root only once
				if _, _, err := r.Begin(ctx); !strings.Contains(fmt.Sprint(err), "files/chroot") {
					t.Errorf("a change of the lost tree names no remedy: %v", err)
				}
			}
			if _, err := r.SetRoot(ctx, large.Cid()); !strings.Contains(fmt.Sprint(err), "directory") {
				t.Errorf("a file as the root: %v", err)
			}
			if old, err := r.SetRoot(ctx, saved.Cid()); err != nil || old != lost.Cid() {
				t.Fatalf("the previous root is %s, %v", old, err)
			}
			testkit.Must(t, r.put(ctx, "new", "content"))
			r.expect(ctx, "new saved")
			if _, err := r.SetRoot(ctx, tooLarge.Cid()); (err != nil) != (owner.MaxBytes > 0) {
				t.Errorf("a large tree: %v", err)
			}
			_, upload, err := r.Join(ctx)
			testkit.Must(t, err)
			_, err = r.SetRoot(ctx, emptyTree().Root)
			testkit.Must(t, err)
			if upload(ctx) == nil {
				t.Error("an upload into the previous tree has succeeded")
			}
			r.expect(ctx, "")
		})
	}
}

// A peer that has lost its blocks does not confirm the files until it has fetched them again.
func TestLostBlocksAreGaps(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	follower := r.another()
	testkit.Must(t, r.put(ctx, "file", "content"))
	testkit.Must(t, follower.followAll(ctx))
	testkit.Must(t, follower.Check(ctx))
	packs, err := filepath.Glob(filepath.Join(follower.opts.Node.Repo.Path(), "packs", "*.car"))
	testkit.Must(t, err)
	for _, path := range packs {
		testkit.Must(t, os.Remove(path))
	}
	await := func(want bool, what string) {
		testkit.Eventually(t, time.Minute, what, func() bool {
			whole, err := follower.IsComplete(ctx)
			return whole == want && err == nil
		})
	}
	await(false, "the follower notices its loss")
	follower.serve(ctx)
	await(true, "the follower has the tree again")
	if whole, err := follower.opts.HasTree(ctx, follower.HeldRoots()[""]); !whole {
		t.Errorf("the confirmed tree is missing blocks: %v", err)
	}
}

// A tree with a gap is whole only if every live member has reported the block missing.
func TestGapNeedsTheRepliesOfLiveMembers(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	follower := r.another()
	r.restore(ctx, "", folderOf(t, "lost", leaf("lost")).Cid())
	testkit.Must(t, follower.followAll(ctx))
	follower.opts.Stores = func(context.Context) ([]peer.ID, error) {
		return []peer.ID{follower.opts.ID, "answering", "silent"}, nil
	}
	follower.opts.Alive = func(peer.ID) bool { return true }
	if whole, _ := follower.IsComplete(ctx); whole {
		t.Error("the tree is whole, although a live member may have its block")
	}
	follower.opts.Alive = func(id peer.ID) bool { return id != "silent" }
	testkit.Eventually(t, time.Minute, "a dead member is not waited for", func() bool {
		whole, _ := follower.IsComplete(ctx)
		return whole
	})
}
