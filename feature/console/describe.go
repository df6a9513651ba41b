package console

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// Describe returns the size and the kind of the content below a CID. The kind is "file", "folder",
// "website" (a folder with an index.html) or "data". Describe reads only the root block; known is
// false if that block is missing on this peer.
func (s nodeBlocks) Describe(ctx context.Context,
	c clusterapi.Cid) (bytes uint64, kind string, known bool) {
	block, err := s.node.Blockstore.Get(ctx, c.Cid)
	if err != nil {
		return 0, "", false
	}
	switch c.Cid.Type() {
	case cid.Raw:
		return uint64(len(block.RawData())), "file", true
	case cid.DagProtobuf:
		return describeUnixFS(block)
	}
	return 0, "data", true // other codecs do not record the size of linked blocks
}

func describeUnixFS(block blocks.Block) (bytes uint64, kind string, known bool) {
	root, err := merkledag.DecodeProtobufBlock(block)
	if err != nil {
		return 0, "", false
	}
	bytes, err = root.Size()
	if err != nil {
		return 0, "", false
	}
	node, err := unixfs.ExtractFSNode(root)
	if err != nil {
		return bytes, "data", true
	}
	if node.IsDir() {
		for _, link := range root.Links() {
			if link.Name == "index.html" {
				return bytes, "website", true
			}
		}
		return bytes, "folder", true
	}
	if node.Type() != unixfs.TFile && node.Type() != unixfs.TRaw {
		return bytes, "data", true
	}
	return node.FileSize(), "file", true
}
