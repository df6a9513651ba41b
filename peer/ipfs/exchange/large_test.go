package exchange

import (
	"bytes"
	"context"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

func TestLargeBlocks(t *testing.T) {
	nodes := newCluster(t, 2)
	largest, tooLarge := makeBlocks(1, blocks.MaxSize)[0], makeBlocks(1, blocks.MaxSize+1)[0]
	nodes[1].put(t, largest, tooLarge)
	got, err := nodes[0].MembersOnly().GetBlock(t.Context(), largest.Cid())
	if err != nil || !bytes.Equal(got.RawData(), largest.RawData()) {
		t.Errorf("the largest block is not copied: %v", err)
	}
	want := blocks.TooLargeError{Cid: tooLarge.Cid()}
	if _, _, err := nodes[0].get(t, tooLarge.Cid()); err != want {
		t.Errorf("got %v, want %v", err, want)
	}

	// A backup may have such a block from an earlier release, and a restore must bring it back.
	nodes[0].UseFallbackSource(oneBlock(tooLarge.RawData()))
	got, _, err = nodes[0].get(t, tooLarge.Cid())
	if err != nil {
		t.Fatal(err)
	}
	limited := blocks.WithLimit(nodes[0].store)
	if err := limited.Put(t.Context(), tooLarge); err != want {
		t.Errorf("storing it as a new block: got %v, want %v", err, want)
	}
	if err := limited.Put(t.Context(), got); err != nil {
		t.Errorf("storing it from a backup: %v", err)
	}
}

// oneBlock is a fallback source with the same reply for every CID.
type oneBlock []byte

func (b oneBlock) Get(context.Context, cid.Cid) ([]byte, error) { return b, nil }
