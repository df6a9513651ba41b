// Package sparse lets kubo's commands work in a large folder without decoding or encoding all of
// its entries. Boxo's mfs encodes a folder several times for one change.
//
// A sparse folder has only the entries on the way to the paths that a command names. The command
// runs on a tree of such folders, and [Tree.Merge] then splices its result into the stored blocks.
//
// Promise: the merged tree has the CIDs that the command would give the whole tree. A folder stays
// whole, with everything below it, unless that is certain: if it is sharded, if the command could
// shard it, or if boxo would encode its other entries differently.
//
// Not promised: a command that looks at other paths finds nothing there. If it adds an entry at
// another path, Merge fails.
//
// Start with [Open].
package sparse

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/importconf"
)

// Store has the blocks of a tree. A folder that it fails to return stays whole.
type Store interface {
	Get(context.Context, cid.Cid) (blocks.Block, error)
}

// Tree is a tree whose folders above some paths are sparse. It does not change after Open.
type Tree struct {
	// Root is the CID of the top folder, which may be sparse.
	Root cid.Cid

	stored cid.Cid // the root of the whole tree
	top    *entry
	nodes  map[cid.Cid]*merkledag.ProtoNode // the sparse folders
}

// entry is an element of a named path. It need not exist in the tree.
type entry struct {
	children map[string]*entry
	named    bool          // a path ends here, so the command may use everything below
	folder   *storedFolder // nil unless the entry is a sparse folder
}

// Open returns the tree for a command that uses only the given absolute paths, and everything
// below them. Without a path the whole tree is used. conf has the settings of the command's mfs.
func Open(ctx context.Context, store Store, conf *kuboconfig.Config, root cid.Cid,
	paths []string) *Tree {
	t := &Tree{Root: root, stored: root, top: entriesOf(paths),
		nodes: make(map[cid.Cid]*merkledag.ProtoNode)}
	o := opener{Tree: t, store: store, settings: importconf.Of(conf),
		maxLinks: int(conf.Import.UnixFSDirectoryMaxLinks.WithDefault(
			kuboconfig.DefaultUnixFSDirectoryMaxLinks))}
	if !o.settings.DataFirst() {
		t.Root = o.thinOut(ctx, t.top, &ipld.Link{Cid: root}).Cid
	}
	return t
}

// entriesOf returns the top entry of some paths.
func entriesOf(paths []string) *entry {
	top := &entry{named: len(paths) == 0}
	for _, p := range paths {
		e, clean := top, path.Clean("/"+p) // mfs takes the empty path for the top folder
		for name := range strings.FieldsFuncSeq(clean, func(r rune) bool { return r == '/' }) {
			if e.children == nil {
				e.children = make(map[string]*entry)
			}
			if e.children[name] == nil {
				e.children[name] = new(entry)
			}
			e = e.children[name]
		}
		e.named = true
	}
	return top
}

// opener fills a Tree.
type opener struct {
	*Tree
	store    Store
	settings importconf.Settings
	maxLinks int // of a plain folder; 0: no limit
}

// thinOut returns a link to the sparse form of a folder, or link itself if the target stays whole.
func (o opener) thinOut(ctx context.Context, e *entry, link *ipld.Link) *ipld.Link {
	if e.named || link.Cid.Type() != cid.DagProtobuf || dags.IsInline(link.Cid) {
		return link
	}
	block, err := o.store.Get(ctx, link.Cid)
	if err != nil {
		return link
	}
	folder, ok := scanFolder(block, slices.Sorted(maps.Keys(e.children)))
	// Mfs corrects a wrong size in a link, but only if the command visits the folder.
	if !ok || !o.staysPlain(folder) || e != o.top && folder.size() != link.Size {
		return link
	}
	node := merkledag.NodeWithData(folder.data)
	err = node.SetCidBuilder(link.Cid.Prefix())
	for i := 0; i < len(folder.shown) && err == nil; i++ {
		shown := folder.shown[i]
		err = node.AddRawLink(shown.Name, o.thinOut(ctx, e.children[shown.Name], shown))
	}
	if err != nil {
		return link
	}
	thin, err := ipld.MakeLink(node)
	if err != nil {
		return link
	}
	e.folder, o.nodes[thin.Cid] = folder, node
	return thin
}

// staysPlain reports whether a folder is below the limits of sharding, even with a new link for
// each of its named entries.
func (o opener) staysPlain(f *storedFolder) bool {
	const maxLinkBytes = 256 // without the name; an inline CID has up to 128 bytes of content
	growth := 0
	for _, s := range f.slots {
		growth += len(s.name) + maxLinkBytes
	}
	return (o.maxLinks == 0 || f.links+len(f.slots) <= o.maxLinks) &&
		!o.settings.ExceedsThreshold(f.nameAndCIDBytes+growth, len(f.block)+growth)
}

// DAG returns the DAG for the command. It has the sparse folders, and does not pass them to below.
// A folder that the command makes may equal a sparse one, so a writer must keep its folders itself.
func (t *Tree) DAG(below ipld.DAGService) ipld.DAGService { return sparseDAG{below, t.nodes} }

type sparseDAG struct {
	ipld.DAGService
	nodes map[cid.Cid]*merkledag.ProtoNode
}

// Get implements ipld.DAGService.
func (d sparseDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if node, ok := d.nodes[c]; ok {
		return node, nil
	}
	return d.DAGService.Get(ctx, c)
}

// Add implements ipld.DAGService.
func (d sparseDAG) Add(ctx context.Context, node ipld.Node) error {
	if d.nodes[node.Cid()] != nil {
		return nil
	}
	return d.DAGService.Add(ctx, node)
}
