package pins

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
)

// A pin that waits for a missing block soon gives up the pin lock, so that collections and adds go
// on. They spare the blocks that it has.
func TestWaitingPinFreesTheLock(t *testing.T) {
	r := start(t)
	root, leaf, other := testkit.Tree(t, "waits")
	for _, n := range []ipld.Node{root, other} {
		if err := r.node.DAG.Add(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	began, free := time.Now(), make(chan time.Duration)
	lock := r.node.Blockstore.PinLock(t.Context())
	pause := func(ctx context.Context) (resume func()) {
		lock.Unlock(ctx)
		free <- time.Since(began)
		return func() { lock = r.node.Blockstore.PinLock(ctx) }
	}
	pinned := make(chan error)
	go func() {
		_, err := r.ForNode().PinAndCommit(consensus.AsOperator(t.Context()), root.Cid(),
			api.PinModeRecursive, "", pause)
		lock.Unlock(consensus.AsOperator(t.Context()))
		pinned <- err
	}()
	if locked := <-free; locked > 5*time.Second {
		t.Errorf("the lock was held for %s without a block", locked)
	}
	collector := ipfs.NewConnector(r.node, r.o.Node, t.TempDir())
	if _, err := collector.Collect(t.Context(), r.node.Blockstore); err != nil {
		t.Fatal(err)
	}
	if err := r.node.DAG.Add(t.Context(), leaf); err != nil {
		t.Fatal(err)
	}
	if err := <-pinned; err != nil {
		t.Error(err)
	}
	if whole, err := r.Whole(consensus.AsOperator(t.Context()),
		api.NewCid(root.Cid())); !whole || err != nil {
		t.Errorf("all blocks are here: %t, %v", whole, err)
	}
}
