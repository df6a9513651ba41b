package blocks

import (
	"context"
	"slices"
	"sync"

	"github.com/ipfs/go-datastore"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// batch collects changes until Commit. The last change to a key wins. Commit is not atomic.
type batch struct {
	store *Store

	mu   sync.Mutex
	last map[datastore.Key]int // index of a key's change
	all  []change
}

type change struct {
	ctx   context.Context // may be CacheOnly
	key   datastore.Key
	block packs.Block // without a hash: the key is deleted
}

// Batch implements datastore.Batching.
func (s *Store) Batch(context.Context) (datastore.Batch, error) {
	return &batch{store: s, last: make(map[datastore.Key]int)}, nil
}

// Put implements datastore.Batch. The value must not change before Commit has returned.
func (b *batch) Put(ctx context.Context, key datastore.Key, value []byte) error {
	hash, err := hashOf(key)
	if err == nil {
		b.add(change{ctx, key, blockOf(ctx, hash, value)})
	}
	return err
}

// Delete implements datastore.Batch.
func (b *batch) Delete(ctx context.Context, key datastore.Key) error {
	b.add(change{ctx: ctx, key: key})
	return nil
}

func (b *batch) add(c change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i, ok := b.last[c.key]; ok {
		b.all[i] = c
		return
	}
	b.last[c.key] = len(b.all)
	b.all = append(b.all, c)
}

// Commit makes the changes. Like Put it does not sync.
func (b *batch) Commit(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	puts := make(map[packs.Class][]packs.Block, 1)
	for _, c := range b.all {
		if c.block.Hash == nil {
			if err := b.store.Delete(ctx, c.key); err != nil {
				return err
			}
			continue
		}
		class := classOf(c.ctx)
		puts[class] = append(puts[class], c.block)
	}
	clear(b.last)
	b.all = nil
	for class, all := range puts {
		for some := range slices.Chunk(all, 256) { // small steps, so that other writers can interleave
			if err := b.store.put(ctx, class, some...); err != nil {
				return err
			}
		}
	}
	return nil
}
