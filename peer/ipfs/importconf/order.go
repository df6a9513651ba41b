package importconf

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"google.golang.org/protobuf/encoding/protowire"
)

// This file writes dag-pb with the field Data before the field Links. Boxo has no option for that
// order, but it passes each new encoding to the node's cid.Builder before any other use.

// linksField is the number of the field Links in dag-pb.
const linksField = 2

// Builder returns a builder whose nodes have the configured order of fields. It must not be given
// to a decoded node, which shares its bytes with a stored block.
func (s Settings) Builder(b cid.Builder) cid.Builder {
	if !s.dataFirst {
		return b
	}
	return dataFirst{b}
}

// dataFirst is the builder of dag-pb nodes that begin with their data.
type dataFirst struct{ cid.Builder }

// Sum implements cid.Builder. It reorders the encoding in place, so that the node's bytes always
// match its CID.
func (b dataFirst) Sum(encoding []byte) (cid.Cid, error) {
	links := 0
	for {
		field, _, length := protowire.ConsumeField(encoding[links:])
		if length < 0 || field != linksField {
			break
		}
		links += length
	}
	if links > 0 {
		copy(encoding, slices.Concat(encoding[links:], encoding[:links]))
	}
	return b.Builder.Sum(encoding)
}

// WithCodec implements cid.Builder.
func (b dataFirst) WithCodec(codec uint64) cid.Builder {
	if codec != cid.DagProtobuf {
		return b.Builder.WithCodec(codec)
	}
	return dataFirst{b.Builder.WithCodec(codec)}
}

// putDataFirst encodes a node again, with its data first.
func putDataFirst(node *merkledag.ProtoNode) error {
	node.SetData(node.Data()) // drops the old encoding, which others may still use
	return node.SetCidBuilder(dataFirst{node.CidBuilder()})
}

// DAG returns the DAG for one mfs.Root, which chooses the builders of its nodes itself. The method
// Add changes each new node to the configured order of fields.
func (s Settings) DAG(dag ipld.DAGService) ipld.DAGService {
	if !s.dataFirst {
		return dag
	}
	return &dataFirstDAG{DAGService: dag}
}

type dataFirstDAG struct {
	ipld.DAGService
	// reordered maps the former CIDs of the inner nodes of files to their new ones. Boxo links to such
	// a node before it adds it.
	reordered sync.Map
}

// Add implements ipld.DAGService.
func (d *dataFirstDAG) Add(ctx context.Context, node ipld.Node) error {
	if proto, ok := node.(*merkledag.ProtoNode); ok && needsReordering(proto) {
		if err := d.reorder(proto); err != nil {
			return err
		}
	}
	return d.DAGService.Add(ctx, node)
}

// needsReordering reports whether a node has links and data, and was built with its links first. A
// decoded node keeps its CID, as the source of a copy must. Its data is a part of its encoding.
func needsReordering(node *merkledag.ProtoNode) bool {
	data := node.Data()
	if _, done := node.CidBuilder().(dataFirst); done || len(data) == 0 || len(node.Links()) == 0 {
		return false
	}
	encoding := node.RawData()
	return len(encoding) > 0 && &encoding[len(encoding)-1] != &data[len(data)-1]
}

func (d *dataFirstDAG) reorder(node *merkledag.ProtoNode) error {
	former, links := node.Cid(), node.Links()
	if links[0].Name != "" { // a folder
		return putDataFirst(node)
	}
	for i, link := range links {
		if now, ok := d.reordered.Load(link.Cid); ok {
			links[i] = &ipld.Link{Name: link.Name, Size: link.Size, Cid: now.(cid.Cid)}
		}
	}
	if err := node.SetLinks(links); err != nil {
		return err
	}
	if err := putDataFirst(node); err != nil {
		return err
	}
	d.reordered.Store(former, node.Cid())
	return nil
}

// ReorderParents stores the nodes above the link at a path again, with the configured order of
// fields. It returns the new root. The path has the form a/b, and its last link need not exist.
func (s Settings) ReorderParents(ctx context.Context, dag ipld.DAGService, root cid.Cid,
	path string) (cid.Cid, error) {
	if !s.dataFirst {
		return root, nil
	}
	stored, err := dag.Get(ctx, root)
	if err != nil {
		return cid.Undef, err
	}
	node, ok := stored.Copy().(*merkledag.ProtoNode)
	if !ok {
		return cid.Undef, merkledag.ErrNotProtobuf
	}
	if name, rest, deeper := strings.Cut(path, "/"); deeper {
		link, err := node.GetNodeLink(name)
		if err != nil {
			return cid.Undef, err
		}
		if link.Cid, err = s.ReorderParents(ctx, dag, link.Cid, rest); err != nil {
			return cid.Undef, err
		}
		_ = node.RemoveNodeLink(name) // the link exists
		if err := node.AddRawLink(name, link); err != nil {
			return cid.Undef, err
		}
	}
	if err := putDataFirst(node); err != nil {
		return cid.Undef, err
	}
	return node.Cid(), dag.Add(ctx, node)
}
