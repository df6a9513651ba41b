package files

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// treeKeys is the key prefix of trees. A system's ID follows.
const treeKeys = space.Files + "/tree"

// tree is the committed state of the files. A new cluster has kubo's empty directory, with revision
// 0.
type tree struct {
	Root     cid.Cid `json:"root"`
	Revision uint64  `json:"revision"`
}

func emptyTree() tree { return tree{Root: unixfs.EmptyDirNode().Cid()} }

// replacedBy reports whether another tree is a later one with other content.
func (t tree) replacedBy(other tree) bool {
	return other.Revision > t.Revision && other.Root != t.Root
}

// treeRecord is the replicated form of a tree. The record supplies the revision.
type treeRecord struct {
	Root cid.Cid `json:"root"`
}

// tree returns the tree including all previously acknowledged changes, unless ctx is stale.
func (s *fileSystem) tree(ctx context.Context) (tree, error) {
	r, err := s.trees.Get(ctx, s.id)
	if err != nil {
		return tree{}, fmt.Errorf("read the root of the files: %w", err)
	}
	if r.Revision == 0 {
		return emptyTree(), nil
	}
	return tree{r.Value.Root, r.Revision}, nil
}

// appliedTree returns the tree from this peer's applied state.
func (s *fileSystem) appliedTree() (tree, error) {
	return s.tree(consensus.WithStale(s.ctx))
}

// treeAt is a tree that was read after the log entry at index had changed the files.
type treeAt struct {
	tree
	index uint64
}

// treeForReaders is appliedTree, but reads the state only once after each change of the files. A
// change is noted before it counts as applied, so a barrier makes the result current.
func (s *fileSystem) treeForReaders() (tree, error) {
	index, err := records.LastChange(s.trees.State, space.Files, 0)
	if err != nil {
		return tree{}, fmt.Errorf("read the root of the files: %w", err)
	}
	if last := s.lastRead.Load(); last != nil && last.index == index {
		return last.tree, nil
	}
	now, err := s.appliedTree()
	if err == nil {
		s.lastRead.Store(&treeAt{now, index})
	}
	return now, err
}

// EachTree calls visit with the root of each tree that is not empty, including all acknowledged
// changes. The account of the shared tree is "". If a record is unreadable, EachTree fails after it
// has visited the others.
func (f *Files) EachTree(ctx context.Context,
	visit func(account string, root cid.Cid) error) error {
	var faults []error
	trees, err := f.trees.Readable(ctx, func(u records.UnreadableRecord) {
		faults = append(faults, u.Err)
	})
	if err != nil {
		return fmt.Errorf("read the roots of the files: %w", err)
	}
	for _, r := range trees {
		account, err := hex.DecodeString(strings.TrimPrefix(r.ID, "/")) // see idOf
		if err != nil {
			faults = append(faults, fmt.Errorf("read the account of the files %s: %w", r.ID, err))
			continue
		}
		if r.Value.Root == unixfs.EmptyDirNode().Cid() {
			continue
		}
		if err := visit(string(account), r.Value.Root); err != nil {
			return err
		}
	}
	if len(faults) > 0 {
		return fmt.Errorf("read the roots of the files: %w", errors.Join(faults...))
	}
	return nil
}
