package rpc

import (
	"testing"

	blocks "github.com/ipfs/go-block-format"
)

// An add skips a repeated write only within one pin lock, because a collection may remove the
// block between two locks.
func TestAddSkipsRepeatedWritesWithinItsLock(t *testing.T) {
	node, _ := newNode(t)
	ctx, block := t.Context(), branch(t, "repeated")
	store := addStore{node.Blockstore, ctx, &recentBlocks{GCLocker: node.Blockstore}}
	for name, first := range map[string]func() error{
		"alone":      func() error { return store.Put(ctx, block) },
		"in a batch": func() error { return store.PutMany(ctx, []blocks.Block{block}) },
	} {
		for _, locksAgain := range []bool{false, true} {
			store.recent.PinLock(ctx).Unlock(ctx)
			if err := first(); err != nil {
				t.Fatal(err)
			}
			if err := node.Blockstore.DeleteBlock(ctx, block.Cid()); err != nil {
				t.Fatal(err)
			}
			if locksAgain {
				store.recent.PinLock(ctx).Unlock(ctx)
			}
			if err := store.Put(ctx, block); err != nil {
				t.Fatal(err)
			}
			if written, err := node.Blockstore.Has(ctx, block.Cid()); err != nil || written != locksAgain {
				t.Errorf("%s, with another lock: %v: written again: %v, %v", name, locksAgain, written, err)
			}
		}
	}
}
