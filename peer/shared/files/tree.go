package files

import (
	"context"
	"fmt"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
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

// treeRecord is the replicated form of a tree. The record supplies the revision.
type treeRecord struct {
	Root cid.Cid `json:"root"`
}

// tree returns the tree including all previously acknowledged changes, unless ctx is stale.
func (s *system) tree(ctx context.Context) (tree, error) {
	r, err := s.trees.Get(ctx, s.id)
	if err != nil {
		return tree{}, fmt.Errorf("read the root of the files: %w", err)
	}
	if r.Revision == 0 {
		return tree{Root: unixfs.EmptyDirNode().Cid()}, nil
	}
	return tree{r.Value.Root, r.Revision}, nil
}

// applied returns the tree from this peer's applied state.
func (s *system) applied() (tree, error) {
	return s.tree(consensus.WithStale(s.ctx))
}
