package ipfs

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ipfs/boxo/exchange/offline"
	pin "github.com/ipfs/boxo/pinning/pinner"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

func expectState(t *testing.T, pins *LocalPins, tr tree, want CopyState) {
	t.Helper()
	if got, err := pins.State(t.Context(), pinOf(tr.root, -1)); got != want || err != nil {
		t.Fatalf("the copy has the state %d, %v, want %d", got, err, want)
	}
}

// Release 0.5 may leave a pin in the cache. A full store evicts nothing until that is healed, and
// takes writes meanwhile.
func TestPinInTheCacheIsHealed(t *testing.T) {
	dir, ctx := filepath.Join(t.TempDir(), "ipfs"), t.Context()
	node, tr, cacheOnly := openNode(t, dir), makeTree(t, "cached"), blocks.CacheOnly(ctx)
	large := func(n byte) block.Block { return block.NewBlock(bytes.Repeat([]byte{n}, 1<<20)) }
	testkit.Must(t, node.DAG.AddMany(cacheOnly, tr.nodes()))
	testkit.Must(t, node.Blockstore.PutMany(cacheOnly, []block.Block{large(1), large(2), large(3)}))
	testkit.Must(t, node.Pinning.PinWithMode(ctx, tr.root.Cid(), pin.Recursive, ""))
	closeNode(t, node)
	// A pack without a list takes no more blocks, so it can be evicted.
	testkit.Must(t, os.Remove(filepath.Join(dir, blocks.Dir, "cache-00000001.car.list")))

	node = openNode(t, dir)
	k, pins := newMaintainer(t, node)
	k.Limit(blocks.Limits{Max: k.store.Stats().Used()})
	testkit.Must(t, node.Blockstore.Put(cacheOnly, large(4)))
	testkit.Must(t, node.Blockstore.Put(ctx, large(5)))
	expectState(t, pins, tr, UncheckedCopy)
	checkCopies(t, k)
	expectState(t, pins, tr, ProvenCopy)
	testkit.Must(t, node.Blockstore.Put(cacheOnly, large(6)))
	if stored(t, node, large(1).Cid())[0] {
		t.Error("the cache is still locked")
	}
	expect(t, node, tr, true, "pinned")
}

// Damage that a read finds makes all pins unchecked, and then only its own pin partial. An upload
// that has lost a block gets no pin.
func TestDamageFoundByARead(t *testing.T) {
	dir, ctx := filepath.Join(t.TempDir(), "ipfs"), t.Context()
	node := openNode(t, dir)
	k, pins := newMaintainer(t, node)
	whole, damaged := addTree(t, node, "whole"), addTree(t, node, "damaged")
	testkit.Must(t, pins.PinLocally(ctx, pinOf(whole.root, -1)))
	testkit.Must(t, pins.PinLocally(ctx, pinOf(damaged.root, -1)))
	path := filepath.Join(dir, blocks.Dir, "kept-00000002.car")
	data, err := os.ReadFile(path)
	testkit.Must(t, err)
	data[bytes.Index(data, damaged.left.RawData())]++
	testkit.Must(t, os.WriteFile(path, data, 0o600))
	if _, err := node.Blockstore.Get(ctx, damaged.left.Cid()); err == nil {
		t.Fatal("the block is intact")
	}
	expectState(t, pins, damaged, UncheckedCopy)
	if held, err := pins.Prove(ctx, pinOf(whole.root, -1)); !held {
		t.Errorf("a whole pin waits for the check of all pins: %v", err)
	}
	checkCopies(t, k)
	expectState(t, pins, whole, ProvenCopy)
	expectState(t, pins, damaged, PartialCopy)
	if pins.PinLocally(ctx, pinOf(damaged.left, -1)) == nil {
		t.Error("a damaged block has got a new pin")
	}
}

func TestRepairDoesNotPauseBetweenBatches(t *testing.T) {
	source, node := newNode(t), newNode(t)
	k, _ := newMaintainer(t, node)
	for _, b := range rawBlocks(repairBatch + 1) {
		testkit.Must(t, source.Blockstore.Put(t.Context(), b))
		testkit.Must(t, k.store.MarkMissing(cid.Raw, b.Cid().Hash()))
	}
	node.Exchange = offline.Exchange(source.Blockstore)
	testkit.Must(t, k.repair(t.Context()))
	if left := k.store.Stats().Missing; left > 0 {
		t.Errorf("%d blocks wait for the next run", left)
	}
}

// Lookups that fail prove nothing. They make no pin partial, and leave the cache locked.
func TestFailedCheckIsRepeated(t *testing.T) {
	dir, ctx := filepath.Join(t.TempDir(), "ipfs"), t.Context()
	node, tr, volume := openNode(t, dir), makeTree(t, "cached"), filepath.Join(dir, blocks.Dir)
	testkit.Must(t, node.DAG.AddMany(blocks.CacheOnly(ctx), tr.nodes()))
	testkit.Must(t, node.Pinning.PinWithMode(ctx, tr.root.Cid(), pin.Recursive, ""))
	closeNode(t, node)
	k, pins := newMaintainer(t, openNode(t, dir))
	pack := filepath.Join(volume, "cache-00000001.car")
	duringOutage := func(f func()) {
		testkit.Must(t, errors.Join(os.Rename(pack, pack+".away"), os.Symlink(pack, pack)))
		k.FindLost()
		f()
		testkit.Must(t, os.Rename(pack+".away", pack))
		k.FindLost()
	}
	duringOutage(func() {
		err := pins.checkAll(ctx, pins.Losses())
		if _, partial := pins.proofs.summary(); err == nil || partial > 0 {
			t.Errorf("%d pins are partial, %v", partial, err)
		}
	})
	for name, checkFiles := range map[string]func(context.Context) error{
		"an outage": func(context.Context) error { duringOutage(func() {}); return nil },
		"an error":  func(context.Context) error { return os.ErrPermission },
	} {
		if err := k.checkCopies(ctx, checkFiles); !k.store.CacheLocked() {
			t.Errorf("a check with %s has unlocked the cache: %v", name, err)
		}
	}
	checkCopies(t, k)
	expectState(t, pins, tr, ProvenCopy)
	if k.store.CacheLocked() {
		t.Error("the cache is still locked")
	}
}

func TestLaterProofOutlivesACheckOfAllPins(t *testing.T) {
	p, c, later := newProofs(), makeTree(t, "pin").root.Cid(), packs.Losses{Listed: 2}
	p.setProven(c, later)
	p.setAll(packs.Losses{Listed: 1})
	if state := p.state(c, later); state != ProvenCopy {
		t.Errorf("the copy has the state %d", state)
	}
}

// Blocks that nobody has do not keep the repair from the later ones.
func TestRepairCyclesThroughMissingBlocks(t *testing.T) {
	store, err := packs.Open(packs.Options{Dir: t.TempDir()})
	testkit.Must(t, err)
	defer store.Close()
	for _, block := range rawBlocks(4) {
		testkit.Must(t, store.MarkMissing(cid.Raw, block.Cid().Hash()))
	}
	var repairs repairState
	attempts := make(map[string]int)
	for range 4 {
		batch, err := repairs.nextBatch(store, 2)
		testkit.Must(t, err)
		for _, block := range batch {
			attempts[string(block.Hash)]++
		}
	}
	if got := slices.Collect(maps.Values(attempts)); !slices.Equal(got, []int{2, 2, 2, 2}) {
		t.Errorf("the attempts for each block are %v, want two for each of four", got)
	}
}

// The fingerprint of the pins holds across a restart, and no longer after another run.
func TestFingerprintChangesWithEachRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	run := func() (losses packs.Losses) {
		r, err := openRepo(Options{Dir: dir, BuildConfig: buildConfig()})
		testkit.Must(t, err)
		store := r.(nodeRepo).blocks.(packStore)
		losses = store.Losses()
		store.MarkChecked(losses, true)
		testkit.Must(t, r.Close())
		return losses
	}
	testkit.Must(t, loadPlugins())
	run()
	if losses := run(); losses.Unlisted > 0 {
		t.Errorf("a clean restart has the losses %+v", losses)
	}
	table, err := openPinStore(dir, Options{}.logger(), nil) // as a run without the packs does
	testkit.Must(t, err)
	testkit.Must(t, table.Close())
	if run().Unlisted == 0 {
		t.Error("the pins count as whole after a run without the packs")
	}
}
