package ipfs

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/provider"
	block "github.com/ipfs/go-block-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/thirdparty/verifbs"
	"github.com/multiformats/go-multihash"
)

// withKuboLayers adds the layers that kubo has above its datastore, except for the caches of keys.
// They announce new blocks, refuse weak hashes, serve inline blocks, and check hashes on request.
func withKuboLayers(store blockstore.Blockstore, conf *kuboconfig.Config,
	announcer provider.MultihashProvider) blockstore.Blockstore {
	strategy := conf.Provide.Strategy.WithDefault(kuboconfig.DefaultProvideStrategy)
	if kuboconfig.MustParseProvideStrategy(strategy)&kuboconfig.ProvideStrategyAll != 0 &&
		conf.Provide.Enabled.WithDefault(kuboconfig.DefaultProvideEnabled) {
		store = announcingStore{store, announcer}
	}
	store = blockstore.NewIdStore(&verifbs.VerifBS{Blockstore: store})
	if conf.Datastore.HashOnRead {
		store = &blockstore.ValidatingBlockstore{Blockstore: store}
	}
	return store
}

// announcingStore announces each block that it stores.
type announcingStore struct {
	blockstore.Blockstore
	announcer provider.MultihashProvider
}

// Put implements blockstore.Blockstore.
func (s announcingStore) Put(ctx context.Context, b block.Block) error {
	return s.PutMany(ctx, []block.Block{b})
}

// PutMany implements blockstore.Blockstore.
func (s announcingStore) PutMany(ctx context.Context, all []block.Block) error {
	if err := s.Blockstore.PutMany(ctx, all); err != nil {
		return err
	}
	hashes := make([]multihash.Multihash, len(all))
	for i, b := range all {
		hashes[i] = b.Cid().Hash()
	}
	_ = s.announcer.StartProviding(false, hashes...) // after a failure the next round announces them
	return nil
}
