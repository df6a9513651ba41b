// Package safewrite keeps kubo's command files/write from damaging a file.
//
// Upstream: boxo's DagModifier cannot extend every file. It adds links to a node that has data of
// its own, which readers then skip. It also links to inline CIDs that are too long to be read, and
// fails if the last of many links leads to a raw leaf. [Run] therefore tries the extension in
// memory first (trial.go), and gives the file a new root if that fails. All other files stay as
// they are, so their writes have the CIDs that they have in kubo.
//
// The package does not repair a damaged file, and it notices damage only in the file's root.
package safewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// ErrDamaged refuses a write to a file whose root has both data and links. That data may be the
// beginning of the file, or may have been overwritten since, so no offset has a certain meaning.
var ErrDamaged = errors.New("the file is damaged, because its first block has both data and " +
	"links; write all of it again with --truncate")

// Write describes a call of files/write.
type Write struct {
	Path     string // absolute
	Offset   int64  // not negative
	Truncate bool
	// RawLeaves is nil if the version of the file's CID decides.
	RawLeaves *bool
	// Length returns the number of bytes to write. It may stop counting at limit.
	Length func(limit int64) int64
}

// Run calls write, which must make the described change in root with boxo's modifier. It first
// reshapes the file if the modifier would damage it, and undoes that if write fails without a
// change. dag must be the one of root, and no other operation may change root meanwhile.
func Run(ctx context.Context, dag ipld.DAGService, root *mfs.Root, w Write,
	write func() error) error {
	e := entry{dag: dag, name: path.Base(path.Clean(w.Path))}
	old, err := e.find(root, w.Path)
	if err != nil {
		return err
	}
	if old == nil {
		return write()
	}
	reshaped, err := reshapeIfNeeded(ctx, dag, old, w)
	if err != nil {
		return fmt.Errorf("write to %s: %w", w.Path, err)
	}
	if reshaped == nil {
		return write()
	}
	if err := e.replace(reshaped); err != nil {
		return fmt.Errorf("write to %s: %w", w.Path, err)
	}
	if err = write(); err == nil {
		return nil
	}
	now, findErr := e.find(root, w.Path)
	if now != nil && now.Cid() == reshaped.Cid() {
		return errors.Join(err, e.replace(old))
	}
	return errors.Join(err, findErr)
}

// SetRoot gives the file at an absolute path another root node, which boxo leaves as it is. The
// conditions of Run apply.
func SetRoot(dag ipld.DAGService, root *mfs.Root, at string, node ipld.Node) error {
	e := entry{dag: dag, name: path.Base(at)}
	if old, err := e.find(root, at); old == nil {
		return fmt.Errorf("replace %s: %w", at, cmp.Or(err, os.ErrNotExist))
	}
	return e.replace(node)
}

// entry is the place of a file in its directory.
type entry struct {
	dag  ipld.DAGService
	dir  *mfs.Directory // set by find
	name string
}

// find returns the root node of the file at a path, or nil if there is no file. Unlike mfs.Lookup,
// it fails only if the tree cannot be read.
func (e *entry) find(root *mfs.Root, at string) (ipld.Node, error) {
	var found mfs.FSNode = root.GetDirectory()
	for name := range strings.SplitSeq(path.Clean(at)[1:], "/") {
		dir, ok := found.(*mfs.Directory)
		if !ok || name == "" {
			return nil, nil
		}
		var err error
		if found, err = dir.Child(name); errors.Is(err, os.ErrNotExist) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		e.dir = dir
	}
	if !mfs.IsFile(found) {
		return nil, nil
	}
	return found.GetNode()
}

// replace gives the file another root node. The name never leaves the directory, because an upload
// may add to that directory meanwhile.
func (e *entry) replace(node ipld.Node) error {
	file, err := mfs.NewFile(e.name, node, e.dir, e.dag, nil)
	if err != nil {
		return err
	}
	file.RawLeaves = false // or Flush would replace a root by its only raw leaf
	// The directory would write a cached file back over the new one.
	e.dir.Uncache(e.name)
	defer e.dir.Uncache(e.name)
	return file.Flush()
}

// reshapeIfNeeded returns a new root for a file, or nil if the modifier can make the write as it
// is.
func reshapeIfNeeded(ctx context.Context, dag ipld.NodeGetter, file ipld.Node,
	w Write) (ipld.Node, error) {
	info := unixfs.NewFSNode(unixfs.TFile)
	if _, raw := file.(*merkledag.RawNode); raw {
		info.UpdateFilesize(int64(len(file.RawData())))
	} else {
		var err error
		if info, err = unixfs.ExtractFSNode(file); err != nil {
			return nil, err
		}
	}
	switch {
	case info.Type() == unixfs.TSymlink: // kubo refuses it
		return nil, nil
	case !hasDataAndLinks(file):
		if ok, err := succeeds(ctx, dag, file, int64(info.FileSize()), w); ok || err != nil {
			return nil, err
		}
	case !w.Truncate:
		return nil, ErrDamaged
	}
	return newRoot(file, info, !w.Truncate)
}

// newRoot returns a root with the mode and the time of a file. If keep is set, the old root is its
// only child; otherwise it is empty. It has no data, few links and no inline CID, so the modifier
// can extend it.
func newRoot(file ipld.Node, old *unixfs.FSNode, keep bool) (ipld.Node, error) {
	prefix := file.Cid().Prefix()
	if prefix.MhType == multihash.IDENTITY {
		prefix.MhType, prefix.MhLength = multihash.SHA2_256, -1
	}
	root, info := new(merkledag.ProtoNode), unixfs.NewFSNode(unixfs.TFile)
	if err := root.SetCidBuilder(prefix); err != nil {
		return nil, err
	}
	info.SetMode(old.Mode())
	info.SetExtendedMode(old.ExtendedMode())
	info.SetModTime(old.ModTime())
	if keep && old.FileSize() > 0 {
		info.AddBlockSize(old.FileSize())
		if err := root.AddNodeLink("", file); err != nil {
			return nil, err
		}
	}
	data, err := info.GetBytes()
	root.SetData(data)
	return root, err
}

// hasDataAndLinks reports whether a node of a file has data that readers skip.
func hasDataAndLinks(node ipld.Node) bool {
	if len(node.Links()) == 0 {
		return false
	}
	info, err := unixfs.ExtractFSNode(node)
	return err == nil && len(info.Data()) > 0
}
