package ipfs

import (
	"context"
	"errors"

	"github.com/ipfs/kubo/core"
	"github.com/multiformats/go-multihash"
)

// ErrNoIndex means that some blocks of a node may be outside the index of its packs: in a custom
// datastore, in files of an earlier format, or in the filestore.
var ErrNoIndex = errors.New("the node has no index of all its blocks")

// EachHash calls f with the hash of each block that the node's AllKeysChan would list, in ascending
// order of their bytes. It stops with f's error when f fails. ErrNoIndex comes before any call.
func EachHash(ctx context.Context, node *core.IpfsNode, f func(multihash.Multihash) error) error {
	guard, ours := node.Blockstore.(*protectedStore)
	if !ours || node.Filestore != nil {
		return ErrNoIndex
	}
	store, packed := guard.store.(packStore)
	if !packed || store.Migrating() {
		return ErrNoIndex
	}
	return store.Each(ctx, func(hash multihash.Multihash, _ int) error { return f(hash) })
}
