package console

import (
	"fmt"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// Folders of all formats take and lose entries. An inline one outgrows its CID.
func TestGraft(t *testing.T) {
	ctx, dag, file := t.Context(), mdtest.Mock(), merkledag.NewRawNode([]byte("file"))
	testkit.Must(t, dag.Add(ctx, file))
	inline := unixfs.EmptyDirNode()
	testkit.Must(t, inline.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf,
		MhType: multihash.IDENTITY}))
	shards, err := uio.NewHAMTDirectory(dag, 0)
	testkit.Must(t, err)
	sharded, err := shards.GetNode()
	testkit.Must(t, err)
	for format, folder := range map[string]ipld.Node{"inline": inline, "sharded": sharded} {
		for i := range 9 {
			folder, err = graft(ctx, dag, folder, fmt.Sprint(i), file.Cid())
			testkit.Must(t, err)
		}
		folder, err = graft(ctx, dag, folder, "3", cid.Undef)
		testkit.Must(t, err)
		dir, err := uio.NewDirectoryFromNode(dag, folder)
		testkit.Must(t, err)
		if links, err := dir.Links(ctx); err != nil || len(links) != 8 {
			t.Errorf("%s: %d entries, %v", format, len(links), err)
		}
		if _, err := graft(ctx, dag, folder, "4/below", file.Cid()); err == nil {
			t.Errorf("%s: a file has got an entry", format)
		}
	}
}
