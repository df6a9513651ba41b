package exchange

import (
	"bytes"
	"context"
	"testing"

	blocks "github.com/ipfs/go-block-format"
)

// listening is a wider network that keeps the blocks of its notifications, as bitswap may.
type listening struct {
	*wider
	kept []blocks.Block
}

func (l *listening) NotifyNewBlocks(_ context.Context, fresh ...blocks.Block) error {
	l.kept = append(l.kept, fresh...)
	return nil
}

// The wider network learns of every block whose buffer is not reused, and of no other.
func TestReusedBuffersStayInside(t *testing.T) {
	for _, c := range []struct {
		name            string
		bytes           int
		reuses, toStore bool
		notified        int
	}{
		{"reused", minScratch, true, true, 0},
		{"small", minScratch - 1, true, true, 8},
		{"for a reader", minScratch, true, false, 8},
		{"a store that keeps data", minScratch, false, true, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodes := newCluster(t, 2)
			from, to, all := nodes[0], nodes[1], makeBlocks(8, c.bytes)
			outside := &listening{wider: to.wider}
			to.Exchange.wider = outside
			if c.reuses {
				to.ReuseBuffers()
			}
			if err := from.store.PutMany(t.Context(), all); err != nil {
				t.Fatal(err)
			}
			for _, want := range all {
				ctx, release := t.Context(), func() {}
				if c.toStore {
					ctx, release = OnlyToStore(ctx)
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
