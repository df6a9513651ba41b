package hot

import (
	"errors"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// errSizes: the sizes in a file's nodes contradict each other.
var errSizes = errors.New("the sizes in the file's nodes are wrong")

// ErrDamaged is returned by Read for a node that has both data and links; see readChildren.
var ErrDamaged = errors.New("a block of the file has both data and links")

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

// Node is a decoded block. A file node has either its own content or children. It is immutable.
type Node struct {
	Kind    Kind
	Size    int64 // of all content of a file
	ModTime time.Time
	Links   *merkledag.ProtoNode // of a directory
	Fanout  uint64               // of a sharded directory, otherwise 0

	data     []byte
	children []child
	damaged  bool // its content cannot be read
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
	if !n.readChildren(fs, links) {
		return other
	}
	return n
}

// readChildren sets the children of a file's node, and reports whether its sizes add up.
//
// The data of a node with links is never served. Boxo's modifier makes such a node when it extends
// a file of one block. It then ignores that data, so the data outlives an overwrite or a
// truncation. A truncation leaves an empty first child, and the children are then the whole file.
// In any other case the beginning of the file is unknown.
func (n *Node) readChildren(fs *unixfs.FSNode, links []*ipld.Link) bool {
	if len(links) == 0 {
		return uint64(n.Size) == fs.FileSize()
	}
	skipped := uint64(len(n.data))
	n.data, n.Size, n.children = nil, 0, make([]child, len(links))
	for i, link := range links {
		n.Size += int64(fs.BlockSize(i))
		n.children[i] = child{link.Cid, n.Size}
		if fs.BlockSize(i) > 1<<60 || n.Size < 0 {
			return false
		}
	}
	if skipped+uint64(n.Size) != fs.FileSize() {
		return false
	}
	if skipped > 0 && fs.BlockSize(0) > 0 {
		n.Size, n.damaged = int64(fs.FileSize()), true
	}
	return n.Size >= 0
}
