package buckets

import (
	"context"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	ufsio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// stubNode is a stub node for a stored file: enough for a folder to link to it, without its blocks.
type stubNode struct {
	ipld.Node
	fileNode
}

// Cid implements ipld.Node.
func (n stubNode) Cid() cid.Cid { return n.cid }

// Size implements ipld.Node.
func (n stubNode) Size() (uint64, error) { return n.dagSize, nil }

func stubOf(o Object) (ipld.Node, error) {
	c, err := cid.Decode(o.Cid)
	if err != nil {
		return nil, err
	}
	return stubNode{fileNode: fileNode{c, o.Size, o.DAGSize}}, nil
}

// isFolder reports whether a node, which may be nil, is a folder.
func isFolder(node ipld.Node) bool {
	proto, ok := node.(*merkledag.ProtoNode)
	if !ok {
		return false
	}
	described, err := unixfs.FSNodeFromBytes(proto.Data())
	return err == nil && described.IsDir()
}

// linkingDAG stores folders that link to objects, without storing the objects' content.
type linkingDAG struct{ ipld.DAGService }

// Add implements ipld.DAGService. It skips stub entries, which sharded folders try to store.
func (d linkingDAG) Add(ctx context.Context, n ipld.Node) error {
	if _, stored := n.(stubNode); stored {
		return nil
	}
	return d.DAGService.Add(ctx, n)
}

// Get implements ipld.DAGService. A raw block cannot be a folder, so Get returns a stub for it
// instead of fetching it.
func (d linkingDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if c.Type() == cid.Raw {
		return stubNode{fileNode: fileNode{cid: c}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return d.DAGService.Get(ctx, c)
}

func (d linkingDAG) newFolder() (ufsio.Directory, error) {
	return ufsio.NewDirectory(d, ufsio.WithCidBuilder(merkledag.V1CidPrefix()))
}

// store stores a folder, and returns its node.
func (d linkingDAG) store(ctx context.Context, dir ufsio.Directory) (ipld.Node, error) {
	node, err := dir.GetNode()
	if err != nil {
		return nil, err
	}
	if err := d.Add(ctx, node); err != nil {
		return nil, err
	}
	return node, nil
}
