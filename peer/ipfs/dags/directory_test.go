package dags

import (
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
)

func TestIsDirectory(t *testing.T) {
	file := merkledag.NodeWithData(unixfs.FilePBData([]byte("content"), 7))
	linked := func(data []byte) blocks.Block {
		node := merkledag.NodeWithData(data)
		for _, name := range []string{"a", "b"} {
			if err := node.AddNodeLink(name, file); err != nil {
				t.Fatal(err)
			}
		}
		return node
	}
	shard, err := unixfs.HAMTShardData([]byte{1}, 256, 0x22)
	if err != nil {
		t.Fatal(err)
	}
	folder := linked(unixfs.FolderPBData())
	for name, c := range map[string]struct {
		block blocks.Block
		want  bool
	}{
		"empty directory":         {unixfs.EmptyDirNode(), true},
		"directory with entries":  {folder, true},
		"shard":                   {linked(shard), true},
		"file":                    {file, false},
		"file with links":         {linked(unixfs.FilePBData(nil, 14)), false},
		"links without data":      {linked(nil), false},
		"truncated directory":     {blocks.NewBlock(folder.RawData()[:20]), false},
		"directory as a raw leaf": {merkledag.NewRawNode(folder.RawData()), false},
	} {
		if got := IsDirectory(c.block); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
