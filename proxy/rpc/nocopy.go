package rpc

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/filestore"
	"github.com/ipfs/boxo/filestore/posinfo"
	blocks "github.com/ipfs/go-block-format"
)

// nocopyStore is the blockstore for `add --nocopy`. The client uploads the content together with
// its path. Kubo stores a reference for a path below root, and refuses other paths. Here their
// content is stored as a copy, with the same CID.
//
// A reference lets a client test guesses about a file, byte by byte. For that reason references
// never leave root, and never name private files such as the cluster secret.
type nocopyStore struct {
	blockstore.GCBlockstore
	root string // the parent of the repository
}

// Put implements blockstore.Blockstore.
func (s nocopyStore) Put(ctx context.Context, block blocks.Block) error {
	return s.GCBlockstore.Put(ctx, s.storable(block))
}

// PutMany implements blockstore.Blockstore.
func (s nocopyStore) PutMany(ctx context.Context, all []blocks.Block) error {
	storable := make([]blocks.Block, len(all))
	for i, block := range all {
		storable[i] = s.storable(block)
	}
	return s.GCBlockstore.PutMany(ctx, storable)
}

// storable removes a forbidden reference from a block.
func (s nocopyStore) storable(block blocks.Block) blocks.Block {
	node, ok := block.(*posinfo.FilestoreNode)
	if !ok || filestore.IsURL(node.PosInfo.FullPath) {
		return block
	}
	if name := node.PosInfo.FullPath; name == filepath.Clean(name) &&
		strings.HasPrefix(name, s.root+string(filepath.Separator)) {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() &&
			info.Mode().Perm()&0o044 != 0 {
			return block
		}
	}
	return node.Node
}
