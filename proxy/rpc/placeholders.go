package rpc

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs"
)

// usePlaceholders makes a copy of a node return placeholders for cold leaves, in its blockstore and
// its block service. Paths are still resolved with the real blocks.
func usePlaceholders(node *core.IpfsNode) {
	cold, below := ipfs.ColdReads(node), node.Blocks.Blockstore()
	if all, ok := node.Blockstore.(*clusterBlocks); ok {
		changed := *all
		changed.allowPlaceholders = true
		node.Blockstore, below = &changed, &changed
	}
	node.Blockstore = blockstore.NewGCBlockstore(cold.Placeholders(node.Blockstore), node.Blockstore)
	node.Blocks = ipfs.DenylistsOf(node).Blocks(
		blockservice.New(cold.Placeholders(below), node.Blocks.Exchange()))
}

// withPlaceholdersIf applies usePlaceholders to the node of some requests.
func withPlaceholdersIf(some func(*http.Request) bool, next http.Handler) http.Handler {
	wrap := func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			return run(req, res, onNodeCopy(env, func(node *core.IpfsNode) error {
				usePlaceholders(node)
				return nil
			}))
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if some(r) {
			r = withWrapper(r, wrap)
		}
		next.ServeHTTP(w, r)
	})
}

// useLocalityPlaceholders is usePlaceholders for files/stat with the option with-local. The command
// also needs the content of its root, which an offline request reads first from the same store.
func useLocalityPlaceholders(node *core.IpfsNode, offline bool) {
	whole := node.Blockstore
	usePlaceholders(node)
	if offline {
		node.Blockstore = &wholeFirstBlock{GCBlockstore: node.Blockstore, whole: whole}
	}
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
