package exchange

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
)

// notifiedExchange is a wider network that keeps the blocks of its notifications, as bitswap may.
type notifiedExchange struct {
	*fakeBitswap
	kept []blocks.Block
}

func (e *notifiedExchange) NotifyNewBlocks(_ context.Context, fresh ...blocks.Block) error {
	e.kept = append(e.kept, fresh...)
	return nil
}

// The wider network learns of every block whose buffer is not reused. It gets a copy of the others
// if a search may be waiting for them.
func TestReusedBuffersStayInside(t *testing.T) {
	for _, c := range []struct {
		name                          string
		bytes                         int
		reuseBuffers, toStore, search bool
		notified                      int
	}{
		{"reused", minScratch, true, true, false, 0},
		{"during a search", minScratch, true, true, true, 8},
		{"small", minScratch - 1, true, true, false, 8},
		{"for a reader", minScratch, true, false, false, 8},
		{"a store that keeps data", minScratch, false, true, false, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodes := newCluster(t, 2)
			from, to, all := nodes[0], nodes[1], makeBlocks(8, c.bytes)
			outside := &notifiedExchange{fakeBitswap: to.bitswap}
			to.Exchange.bitswap = outside
			to.reuseBuffers = c.reuseBuffers
			if err := from.store.PutMany(t.Context(), all); err != nil {
				t.Fatal(err)
			}
			if c.search {
				startSearch(t, t.Context(), to)
			}
			for _, want := range all {
				ctx, release := t.Context(), func() {}
				if c.toStore {
					ctx, release = WithPooledBuffer(ctx)
				}
				got, err := to.GetBlock(Bulk(ctx), want.Cid())
				if err != nil || !bytes.Equal(got.RawData(), want.RawData()) {
					t.Fatalf("block %s has not arrived intact: %v", want.Cid(), err)
				}
				if err := to.NotifyNewBlocks(ctx, got); err != nil {
					t.Fatal(err)
				}
				release()
			}
			if len(outside.kept) != c.notified {
				t.Fatalf("the wider network has %d blocks, want %d", len(outside.kept), c.notified)
			}
			for i, b := range outside.kept {
				if !bytes.Equal(b.RawData(), all[i].RawData()) {
					t.Errorf("block %d has changed after its notification", i)
				}
			}
		})
	}
}

// startSearch returns when a node searches the wider network for a block that nobody has. The
// search ends with the test.
func startSearch(t *testing.T, ctx context.Context, n *node) {
	var searching sync.WaitGroup
	searching.Go(func() { _, _ = n.GetBlock(ctx, blocks.NewBlock([]byte("nowhere")).Cid()) })
	t.Cleanup(searching.Wait)
	for n.bitswap.count() == 0 {
		syncs.Sleep(ctx, time.Millisecond)
	}
}

// The workers of a job do not wait to hash their blocks with one that searches the wider network.
func TestSearchDelaysNoOtherWorker(t *testing.T) {
	t.Setenv("GODEBUG", "cpu.sha=off")
	if !blockhash.UsesLanes() {
		t.Skip("without AVX-512 no worker waits")
	}
	synctest.Test(t, func(t *testing.T) {
		var job blockhash.Group
		stuck, _ := job.Join(t.Context())
		startSearch(t, stuck, newSimulatedCluster(t, 1)[0])
		other, _ := job.Join(t.Context())
		b, began := makeBlocks(1, blockhash.MinBytes)[0], time.Now()
		if _, err := verify(other, b.Cid(), b.RawData()); err != nil || time.Since(began) > 0 {
			t.Errorf("the other worker has waited for %s: %v", time.Since(began), err)
		}
	})
}
