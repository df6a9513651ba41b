package console

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/test/testkit/peertest"
)

func TestDescribeReadsOnlyThisNode(t *testing.T) {
	p := peertest.Start(t, nil)
	node := nodeBlocks{node: p.Node(), pins: p.LocalPins(), pinset: p.Pinset()}
	root, leaf := peertest.AddTree(t, p, "here")
	size, kind, known := node.Describe(t.Context(), clusterapi.NewCid(root.Cid()))
	if !known || kind != "data" || size <= uint64(len(leaf.RawData())) {
		t.Errorf("it is a %s of %d bytes, %t", kind, size, known)
	}
	absent := merkledag.NodeWithData([]byte("nowhere"))
	if _, _, known := node.Describe(t.Context(), clusterapi.NewCid(absent.Cid())); known {
		t.Error("the size of absent content is known")
	}
}
