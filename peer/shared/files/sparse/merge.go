package sparse

import (
	"context"
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// Change is the effect of a command on the whole tree.
type Change struct {
	From, To cid.Cid // the roots
	Size     uint64  // of the new tree, as in a link
	// Links has the targets of the named entries, for the old and the new block of each sparse
	// folder. All other links of a new block are in the old tree.
	Links map[cid.Cid][]cid.Cid
}

// Merge returns the whole tree after a command, and the new blocks of the folders that were sparse.
// result is the command's top folder, and dag has the folders below it. Merge stores nothing.
func (t *Tree) Merge(ctx context.Context, dag ipld.NodeGetter,
	result ipld.Node) (*Change, []blocks.Block, error) {
	root, err := ipld.MakeLink(result)
	if err != nil {
		return nil, nil, err
	}
	m := &merger{dag: dag, links: make(map[cid.Cid][]cid.Cid)}
	if root, err = m.merge(ctx, t.top, root); err != nil {
		return nil, nil, err
	}
	return &Change{From: t.stored, To: root.Cid, Size: root.Size, Links: m.links}, m.blocks, nil
}

// merger collects the results of Merge.
type merger struct {
	dag    ipld.NodeGetter
	links  map[cid.Cid][]cid.Cid
	blocks []blocks.Block
}

// merge returns the link to the whole form of an entry, given its link after the command.
func (m *merger) merge(ctx context.Context, e *entry, link *ipld.Link) (*ipld.Link, error) {
	if e.folder == nil {
		return link, nil
	}
	node, err := m.withWholeChildren(ctx, e, link.Cid)
	if err != nil {
		return nil, err
	}
	encoded, err := node.EncodeProtobuf(false)
	if err != nil {
		return nil, err
	}
	data := e.folder.splice(encoded)
	c, err := link.Cid.Prefix().Sum(data)
	if err != nil {
		return nil, err
	}
	block, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return nil, err
	}
	m.blocks = append(m.blocks, block)
	m.note(e.folder.cid, e.folder.shown)
	m.note(c, node.Links())
	return &ipld.Link{Cid: c, Size: e.folder.sizeWith(data, node.Links())}, nil
}

// withWholeChildren returns the sparse folder c of an entry, with links to whole folders.
func (m *merger) withWholeChildren(ctx context.Context, e *entry,
	c cid.Cid) (*merkledag.ProtoNode, error) {
	found, err := m.dag.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	thin, ok := found.(*merkledag.ProtoNode)
	if !ok {
		return nil, merkledag.ErrNotProtobuf
	}
	node := merkledag.NodeWithData(thin.Data())
	for _, link := range thin.Links() {
		child := e.children[link.Name]
		if child == nil { // it could hide an entry of the whole folder
			return nil, fmt.Errorf("the command has added %q, which is not in its paths", link.Name)
		}
		whole, err := m.merge(ctx, child, link)
		if err == nil {
			err = node.AddRawLink(link.Name, whole)
		}
		if err != nil {
			return nil, err
		}
	}
	return node, nil
}

// note adds links to those of a block. Equal folders at two paths may have other named entries.
func (m *merger) note(c cid.Cid, links []*ipld.Link) {
	targets := m.links[c]
	for _, link := range links {
		targets = append(targets, link.Cid)
	}
	m.links[c] = targets
}
