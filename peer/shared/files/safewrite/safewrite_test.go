package safewrite

import (
	"context"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

// The writes themselves are compared with kubo's in package rpc.

// A missing block stops only a write that needs it, and is never taken for a failed trial.
func TestMissingBlock(t *testing.T) {
	for name, row := range map[string]struct {
		Write
		runs bool
	}{
		"append":   {Write{Path: "/f", Offset: 4}, true},
		"truncate": {Write{Path: "/f", Truncate: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dag, info := mdtest.Mock(), unixfs.NewFSNode(unixfs.TFile)
			info.AddBlockSize(4)
			data, err := info.GetBytes()
			testkit.Must(t, err)
			file := merkledag.NodeWithData(data)
			testkit.Must(t, file.AddNodeLink("", merkledag.NewRawNode([]byte("gone"))))
			root, err := mfs.NewEmptyRoot(t.Context(), dag,
				func(context.Context, cid.Cid) error { return nil }, nil)
			testkit.Must(t, err)
			defer root.Close()
			testkit.Must(t, mfs.PutNode(root, "/f", file))

			ran := false
			row.Length = func(int64) int64 { return 1 }
			err = Run(t.Context(), dag, root, row.Write, func() error { ran = true; return nil })
			if ran != row.runs || ipld.IsNotFound(err) == row.runs {
				t.Errorf("the write has run: %t, want %t; the error is %v", ran, row.runs, err)
			}
			if now, err := new(entry).find(root, "/f"); err != nil || now.Cid() != file.Cid() {
				t.Errorf("the file has become %v, %v", now, err)
			}
		})
	}
}
