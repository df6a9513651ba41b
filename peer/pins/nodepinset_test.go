package pins

import (
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// A collection spares the blocks that a pin has, while it waits for a missing one.
func TestWaitingPinKeepsItsBlocks(t *testing.T) {
	r := start(t)
	root, leaf, other := testkit.Tree(t, "waits")
	for _, n := range []ipld.Node{root, other} {
		testkit.Must(t, r.node.DAG.Add(t.Context(), n))
	}
	pinned, progress := make(chan error), new(merkledag.ProgressTracker)
	go func() {
		_, err := r.ForNode().PinAndCommit(progress.DeriveContext(authz.AsOperator(t.Context())),
			root.Cid(), clusterapi.PinModeRecursive, "", false)
		pinned <- err
	}()
	testkit.Eventually(t, time.Minute, "the fetch has two blocks",
		func() bool { return progress.Value() == 2 })
	ipfstest.Collect(t, r.node, r.o.Node)
	testkit.Must(t, r.node.DAG.Add(t.Context(), leaf))
	if err := <-pinned; err != nil {
		t.Error(err)
	}
	if whole, err := r.Whole(authz.AsOperator(t.Context()), Write{},
		clusterapi.NewCid(root.Cid())); !whole || err != nil {
		t.Errorf("all blocks are here: %t, %v", whole, err)
	}
}
