package blocks

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	blockstore "github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-datastore"
	flatfs "github.com/ipfs/go-ds-flatfs"
)

// BenchmarkStore stores and reads blocks as adds and the gateway do, in this store and in flatfs,
// which a stock node uses.
func BenchmarkStore(b *testing.B) {
	for _, size := range []int{1 << 10, 256 << 10} {
		for _, store := range []struct {
			name string
			open func(b *testing.B) datastore.Batching
		}{
			{"packs", func(b *testing.B) datastore.Batching { return open(b, b.TempDir(), Limits{}) }},
			{"flatfs", openFlat},
		} {
			b.Run(fmt.Sprintf("%dKiB/%s", size>>10, store.name), func(b *testing.B) {
				benchStore(b, store.open(b), size)
			})
		}
	}
}

// benchStore adds 64 MiB in batches as large as those of an add, with a sync at the end, and reads
// them in another order.
func benchStore(b *testing.B, d datastore.Batching, size int) {
	ctx, store := context.Background(), blockstore.NewBlockstore(d, blockstore.NoPrefix())
	if packed, ok := d.(*Store); ok {
		store = packed.Blockstore(store)
	}
	const total, batch = 64 << 20, 8 << 20
	seed := uint64(0)
	b.Run("put", func(b *testing.B) {
		b.SetBytes(total)
		for b.Loop() {
			b.StopTimer()
			seed++
			all := testBlocks(seed, total/size, size)
			b.StartTimer()
			for len(all) > 0 {
				n := min(len(all), batch/size)
				if err := store.PutMany(ctx, all[:n]); err != nil {
					b.Fatal(err)
				}
				all = all[n:]
			}
			if err := d.Sync(ctx, datastore.NewKey("/")); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("get", func(b *testing.B) {
		b.SetBytes(total)
		all := testBlocks(seed, total/size, size)
		rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for b.Loop() {
			for _, wanted := range all {
				if _, err := store.Get(ctx, wanted.Cid()); err != nil {
					b.Fatal(err)
				}
			}
		}
	})
}

func testBlocks(seed uint64, n, size int) []block.Block {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	random, all := rand.NewChaCha8(key), make([]block.Block, n)
	for i := range all {
		content := make([]byte, size)
		_, _ = random.Read(content) // returns no error
		all[i] = block.NewBlock(content)
	}
	return all
}

func openFlat(b *testing.B) datastore.Batching {
	d, err := flatfs.CreateOrOpen(b.TempDir(), flatfs.IPFS_DEF_SHARD, true)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = d.Close() })
	return d
}
