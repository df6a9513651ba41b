package ordered

import (
	"errors"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	unixfsdata "github.com/ipfs/go-unixfsnode/data"

	"github.com/underlay/underlay/internal/pbscan"
)

var (
	// ErrSizes reports that the sizes in a file's nodes contradict each other.
	ErrSizes = errors.New("the sizes in the file's nodes are wrong")
	// ErrDamaged reports a node that has both data and links; see FileNode.
	ErrDamaged = errors.New("a block of the file has both data and links")

	errNoFile = errors.New("the block is not a part of a file")
)

// Node is a decoded block of a file. It has either data or children, and is immutable.
type Node struct {
	Size     int64 // of all content at and below the node
	Data     []byte
	Children []Child
	Damaged  bool // the content cannot be read
}

// Child is a part of a node's content. It begins where the previous child ends.
type Child struct {
	Cid cid.Cid
	End int64 // from the beginning of the parent's content
}

// Decode returns the node in a block of a file. The node may share the memory of the block.
func Decode(b blocks.Block) (*Node, error) {
	if leaf, ok := plainLeaf(b); ok {
		return &leaf, nil
	}
	decoded, err := merkledag.DecodeProtobufBlock(b)
	if err != nil {
		return nil, err
	}
	info, err := unixfs.ExtractFSNode(decoded)
	if err != nil {
		return nil, err
	}
	node, err := FileNode(info, decoded.Links())
	return &node, err
}

// plainLeaf decodes a raw block, or a valid leaf of dag-pb that has data and no time. Unlike boxo's
// decoder it does not copy the data.
func plainLeaf(b blocks.Block) (leaf Node, ok bool) {
	data := b.RawData()
	if b.Cid().Type() == cid.Raw {
		return Node{Size: int64(len(data)), Data: data}, true
	}
	if b.Cid().Type() != cid.DagProtobuf || !pbscan.IsLeaf(data) {
		return Node{}, false
	}
	message, _ := pbscan.Data(data)
	info, err := unixfsdata.DecodeUnixFSData(message)
	if err != nil || !info.Data.Exists() || !info.FileSize.Exists() || info.Mtime.Exists() ||
		info.BlockSizes.Length() > 0 {
		return Node{}, false
	}
	kind, size := info.DataType.Int(), info.FileSize.Must().Int()
	data = info.Data.Must().Bytes()
	return Node{Size: size, Data: data},
		(kind == unixfsdata.Data_File || kind == unixfsdata.Data_Raw) && size == int64(len(data))
}

// FileNode returns the node for the UnixFS data and the links of a block. It fails unless they
// belong to a file, and their sizes add up.
//
// The data of a node with links is never read. Boxo's modifier makes such a node when it extends a
// file of one block. It then ignores that data, so the data outlives an overwrite or a truncation.
// A truncation leaves an empty first child, and the children are then the whole file. In any other
// case the beginning of the file is unknown.
func FileNode(info *unixfs.FSNode, links []*ipld.Link) (n Node, _ error) {
	if info.Type() != unixfs.TFile && info.Type() != unixfs.TRaw {
		return Node{}, errNoFile
	}
	if info.NumChildren() != len(links) {
		return Node{}, ErrSizes
	}
	n.Children = make([]Child, len(links))
	for i, link := range links {
		n.Size += int64(info.BlockSize(i))
		n.Children[i] = Child{link.Cid, n.Size}
		if info.BlockSize(i) > 1<<60 || n.Size < 0 {
			return Node{}, ErrSizes
		}
	}
	own := len(info.Data())
	switch total := int64(info.FileSize()); {
	case total < 0 || total-n.Size != int64(own):
		return Node{}, ErrSizes
	case len(links) == 0:
		n.Size, n.Data = total, info.Data()
	case own > 0 && info.BlockSize(0) > 0:
		n.Size, n.Damaged = total, true
	}
	return n, nil
}
