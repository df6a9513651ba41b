package rest

import (
	"context"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// The adder goes on filling a directory that it has handed over, while the batch stores it.
func TestUploadKeepsDirectoriesAsTheyWereAdded(t *testing.T) {
	stored := new(dagOfUpload)
	u := &uploadSession{blocks: ipld.NewBatch(t.Context(), stored)}
	dir := merkledag.NodeWithData([]byte("a directory"))
	want := []cid.Cid{dir.Cid()}
	if err := u.Add(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
	if err := dir.AddNodeLink("a file", merkledag.NewRawNode([]byte("a"))); err != nil {
		t.Fatal(err)
	}
	if err := u.blocks.Commit(); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(stored.cids, want) {
		t.Errorf("stored %s, want %s", stored.cids, want)
	}
}

// dagOfUpload notes what a batch stores.
type dagOfUpload struct {
	ipld.DAGService
	cids []cid.Cid
}

func (d *dagOfUpload) AddMany(_ context.Context, nodes []ipld.Node) error {
	for _, n := range nodes {
		d.cids = append(d.cids, n.Cid())
	}
	return nil
}
