package ipfs

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// distantPins returns local pins that fetch the content into a store.
func distantPins(t *testing.T, content *providertest.Content,
	into blockstore.Blockstore) (_ *LocalPins, provider *providertest.Provider) {
	node := CopyNode(newNode(t))
	provider, node.Blocks = providertest.New(t, content, into)
	node.DAG = merkledag.NewDAGService(node.Blocks)
	return newPins(t, node), provider
}

func TestRoundTripsOfAFetch(t *testing.T) {
	content := providertest.NewContent(t)
	pins, provider := distantPins(t, content, providertest.NewStore())
	for _, c := range []struct {
		name                       string
		root                       ipld.Node
		blocks, roundTrips, widest int
	}{
		{"folder", content.Tree(5, 5, 5, 24), 3156, 20, readahead.WindowBlocks},
		{"links without sizes", content.Claiming(0, 100, 1000), 1001, 10, readahead.WindowBlocks},
		{"large blocks", content.Claiming(256<<10, 256<<10, 100), 101, 10, fetchWorkers},
		{"huge claims", content.Claiming(1<<62, 100, 100), 101, 10, fetchWorkers},
	} {
		testkit.Must(t, pins.FetchOnto(t.Context(), pinOf(c.root, clusterapi.PinModeRecursive),
			FetchOptions{}))
		got := provider.Take()
		t.Logf("%s: %+v", c.name, got)
		if got.Blocks != c.blocks || got.RoundTrips > c.roundTrips || got.Widest > c.widest {
			t.Errorf("%s: want %d blocks in at most %d round trips of at most %d",
				c.name, c.blocks, c.roundTrips, c.widest)
		}
	}
}

// stalledStore holds back large blocks until it is resumed.
type stalledStore struct {
	blockstore.Blockstore
	waiting atomic.Int64 // bytes
	resumed chan struct{}
}

func (s *stalledStore) Put(ctx context.Context, b block.Block) error {
	if size := int64(len(b.RawData())); size > 64<<10 {
		s.waiting.Add(size)
		<-s.resumed
	}
	return s.Blockstore.Put(ctx, b)
}

func TestFalseSizesDoNotFillTheMemory(t *testing.T) {
	const size, blocks, budget = 512 << 10, 200, 32<<20 + fetchWorkers*512<<10
	content := providertest.NewContent(t)
	root := parentOf(t, "", content.Claiming(1, size, blocks))
	testkit.Must(t, content.Store.Put(t.Context(), root))
	store := &stalledStore{Blockstore: providertest.NewStore(), resumed: make(chan struct{})}
	pins, provider := distantPins(t, content, store)
	progress, done := new(merkledag.ProgressTracker), make(chan error, 1)
	go func() {
		done <- pins.FetchOnto(t.Context(), pinOf(root, clusterapi.PinModeRecursive),
			FetchOptions{Progress: progress})
	}()
	testkit.Eventually(t, time.Minute, "the blocks arrive",
		func() bool { return store.waiting.Load() >= budget })
	_, err := provider.GetBlock(t.Context(), root.Cid()) // returns when the fetch is idle
	testkit.Must(t, err)
	if got := store.waiting.Load(); got > budget {
		t.Errorf("%d bytes wait for the store, want at most %d", got, budget)
	}
	close(store.resumed)
	if err := <-done; err != nil || progress.Value() != blocks+2 {
		t.Errorf("fetched %d blocks: %v; want %d", progress.Value(), err, blocks+2)
	}
}
