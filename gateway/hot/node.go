package hot

import (
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/ordered"
)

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

// Node is a decoded block. It is immutable.
type Node struct {
	ordered.Node // of a file or a symlink

	Kind    Kind
	ModTime time.Time
	Links   *merkledag.ProtoNode // of a directory
	Fanout  uint64               // of a sharded directory, otherwise 0
	weight  uint32
}

func decode(b blocks.Block) *Node {
	raw := b.RawData()
	weight := uint32(len(raw) + nodeOverhead)
	if b.Cid().Type() == cid.Raw {
		return &Node{Kind: File, Node: ordered.Node{Size: int64(len(raw)), Data: raw}, weight: weight}
	}
	other := &Node{weight: nodeOverhead}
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
	n := &Node{Kind: File, ModTime: fs.ModTime(), weight: weight + uint32(64*len(links))}
	switch {
	case fs.IsDir():
		n.Kind, n.Links, n.weight = Directory, pb, 4*n.weight
		if fs.Type() == unixfs.THAMTShard {
			n.Fanout = max(fs.Fanout(), 1)
		}
	case fs.Type() == unixfs.TSymlink:
		n.Kind, n.Data, n.Size = Symlink, fs.Data(), int64(len(fs.Data()))
	default:
		if n.Node, err = ordered.FileNode(fs, links); err != nil {
			return other
		}
	}
	return n
}
