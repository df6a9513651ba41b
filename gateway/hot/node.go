package hot

import (
	"errors"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// errSizes: the sizes in a file's nodes contradict each other.
var errSizes = errors.New("the sizes in the file's nodes are wrong")

// nodeOverhead is the memory that a node uses in addition to its content.
const nodeOverhead = 256

// Kind is the kind of a node.
type Kind uint8

// The kinds of nodes.
const (
	Other Kind = iota // structured data, or UnixFS that this package cannot read
	File
	Symlink // read like a file
	Directory
)

// Node is a decoded block. A file node has its own content, followed by its children's. It is
// immutable.
type Node struct {
	Kind    Kind
	Size    int64 // of all content of a file
	ModTime time.Time
	Links   *merkledag.ProtoNode // of a directory
	Fanout  uint64               // of a sharded directory, otherwise 0

	data     []byte
	children []child
	weight   uint32
}

// child is a part of a node's content in another node.
type child struct {
	cid cid.Cid
	// The end of the part, from the beginning of the node's content. The part begins where the
	// previous one ends.
	end int64
}

func decode(b blocks.Block) *Node {
	raw := b.RawData()
	other := &Node{weight: nodeOverhead}
	if b.Cid().Type() == cid.Raw {
		return &Node{Kind: File, data: raw, Size: int64(len(raw)),
			weight: uint32(len(raw) + nodeOverhead)}
	}
	decoded, err := merkledag.DecodeProtobufBlock(b)
	if err != nil {
		return other
	}
	pb := decoded.(*merkledag.ProtoNode)
	fs, err := unixfs.FSNodeFromBytes(pb.Data())
	if err != nil {
		return other
	}
	links := pb.Links()
	n := &Node{Kind: File, data: fs.Data(), Size: int64(len(fs.Data())), ModTime: fs.ModTime(),
		weight: uint32(len(raw) + nodeOverhead + 64*len(links))}
	switch kind := fs.Type(); {
	case fs.IsDir():
		n = &Node{Kind: Directory, Links: pb, ModTime: n.ModTime, weight: 4 * n.weight}
		if kind == unixfs.THAMTShard {
			n.Fanout = max(fs.Fanout(), 1)
		}
		return n
	case kind == unixfs.TSymlink:
		n.Kind = Symlink
		return n
	case kind != unixfs.TFile && kind != unixfs.TRaw, fs.NumChildren() != len(links):
		return other
	}
	n.children = make([]child, len(links))
	for i, link := range links {
		n.Size += int64(fs.BlockSize(i))
		n.children[i] = child{link.Cid, n.Size}
		if fs.BlockSize(i) > 1<<60 || n.Size < 0 {
			return other
		}
	}
	if uint64(n.Size) != fs.FileSize() {
		return other
	}
	return n
}
