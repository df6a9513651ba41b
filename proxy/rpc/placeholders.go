package rpc

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
)

// withPlaceholders returns a copy of a node whose blockstore and block service return placeholders
// for cold leaves. Its DAG and its paths still have the real blocks.
func withPlaceholders(node *core.IpfsNode) *core.IpfsNode {
	cold, store, below := ipfs.ColdReads(node), node.Blockstore, node.Blocks.Blockstore()
	if all, ok := store.(*clusterBlocks); ok {
		changed := *all
		changed.onlyLinks = true
		store, below = &changed, &changed
	}
	node = ipfs.CopyNode(node)
	node.Blockstore = blockstore.NewGCBlockstore(cold.Placeholders(store), store)
	node.Blocks = ipfs.DenylistsOf(node).Blocks(
		blockservice.New(cold.Placeholders(below), node.Blocks.Exchange()))
	return node
}

// forLocality is withPlaceholders for files/stat with the option with-local. The command also needs
// the content of its root, which an offline request reads first from the same store.
func forLocality(node *core.IpfsNode, offline bool) *core.IpfsNode {
	outline := withPlaceholders(node)
	if offline {
		outline.Blockstore = &wholeFirstBlock{GCBlockstore: outline.Blockstore, whole: node.Blockstore}
	}
	return outline
}

// wholeFirstBlock reads its first block from another store.
type wholeFirstBlock struct {
	blockstore.GCBlockstore
	whole   blockstore.Blockstore
	started atomic.Bool
}

// Get implements blockstore.Blockstore.
func (s *wholeFirstBlock) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if !s.started.Swap(true) {
		return s.whole.Get(ctx, c)
	}
	return s.GCBlockstore.Get(ctx, c)
}
