package ipfs

import (
	"errors"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/multiformats/go-multihash"
)

type countingAnnouncer struct{ hashes int }

func (a *countingAnnouncer) StartProviding(_ bool, hashes ...multihash.Multihash) error {
	a.hashes += len(hashes)
	return nil
}

func TestKuboLayers(t *testing.T) {
	ctx := t.Context()
	sum := func(code uint64) block.Block {
		c, err := cid.V1Builder{Codec: cid.Raw, MhType: code}.Sum([]byte("right"))
		if err != nil {
			t.Fatal(err)
		}
		b, _ := block.NewBlockWithCid([]byte("wrong"), c) // it checks nothing
		return b
	}
	for strategy, announced := range map[string]int{"all": 1, "pinned+mfs": 0} {
		var conf kuboconfig.Config
		conf.Provide.Strategy = kuboconfig.NewOptionalString(strategy)
		conf.Datastore.HashOnRead = true
		announcer := new(countingAnnouncer)
		store := withKuboLayers(blockstore.NewBlockstore(datastore.NewMapDatastore()), &conf, announcer)
		if store.Put(ctx, sum(multihash.MD5)) == nil {
			t.Error("a block with a weak hash is stored")
		}
		if has, err := store.Has(ctx, sum(multihash.IDENTITY).Cid()); !has {
			t.Errorf("an inline block is missing: %v", err)
		}
		wrong := sum(multihash.SHA2_256)
		if err := store.Put(ctx, wrong); err != nil || announcer.hashes != announced {
			t.Errorf("%s: %d blocks are announced, want %d: %v", strategy, announcer.hashes, announced, err)
		}
		if _, err := store.Get(ctx, wrong.Cid()); !errors.Is(err, blockstore.ErrHashMismatch) {
			t.Errorf("a block with a wrong hash is read with %v", err)
		}
	}
}
