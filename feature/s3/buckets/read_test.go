package buckets

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/test/testkit"
)

// partlyLocalStore is a store that has only the first blocks that are read.
type partlyLocalStore struct {
	blockstore.Blockstore
	here int
}

func (s *partlyLocalStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if s.here--; s.here < 0 {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return s.Blockstore.Get(ctx, c)
}

// fetchCounter counts the blocks that are fetched.
type fetchCounter struct {
	ipld.NodeGetter
	fetched atomic.Int64
}

func (d *fetchCounter) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	d.fetched.Add(1)
	return d.NodeGetter.Get(ctx, c)
}

// Stored leaves are read from the store. Fetching begins with the first other one.
func TestOnlyMissingLeavesAreFetched(t *testing.T) {
	t.Parallel()
	const leaves = 12
	store, data := OpenStore(t), testkit.Noise(0, leaves*leafBytes-5)
	for name, with := range map[string]Settings{"plain": {}, "private": {Kind: Private}} {
		o := put(t, store.Make(t, name, with), Object{Key: "a"}, string(data))
		for _, here := range []int{0, 5, leaves} {
			dag, options := &fetchCounter{NodeGetter: store.o.DAG}, store.o
			options.DAG, options.Blocks = dag, &partlyLocalStore{store.o.Blocks, 1 + here}
			r, err := (&Bucket{s: New(options)}).Open(t.Context(), o.Content, 3, o.Size-3)
			testkit.Must(t, err)
			got, err := io.ReadAll(r)
			testkit.Must(t, err)
			testkit.Must(t, r.Close())
			if fetched := int(dag.fetched.Load()); !bytes.Equal(got, data[3:]) || fetched != leaves-here {
				t.Errorf("%s, %d leaves here: equal is %t with %d fetched leaves", name, here,
					bytes.Equal(got, data[3:]), fetched)
			}
		}
	}
}

// noColdBlocks is the index of a peer with cold packs that lacks the content.
type noColdBlocks struct{ coldread.Index }

func (noColdBlocks) ColdSize(multihash.Multihash) (int, bool) { return 0, false }

func TestWithColdPacksAReaderFetchesMore(t *testing.T) {
	t.Parallel()
	store := OpenStore(t)
	o := put(t, store.Make(t, "wide", Settings{}), Object{Key: "a"},
		string(testkit.Noise(0, coldReadAhead+2*leafBytes)))
	for cold, window := range map[*coldread.Reads]int64{nil: readAhead,
		coldread.New(noColdBlocks{}, nil): coldReadAhead} {
		dag, options := &fetchCounter{NodeGetter: store.o.DAG}, store.o
		options.DAG, options.Blocks, options.Cold = dag, &partlyLocalStore{store.o.Blocks, 1}, cold
		bucket := &Bucket{s: New(options)}
		r, err := bucket.Open(t.Context(), o.Content, 0, o.Size)
		testkit.Must(t, err)
		testkit.Await(t, "a full window", func() bool { return dag.fetched.Load() > window/leafBytes })
		testkit.Must(t, r.Close())
		if fetched, used := dag.fetched.Load(), bucket.s.readLimits.Used(); used != 0 ||
			fetched != 1+window/leafBytes {
			t.Errorf("window of %d: %d leaves were fetched, and %d bytes stay in use", window, fetched, used)
		}
	}
}
