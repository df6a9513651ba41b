package buckets

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/test/testkit"
)

// partlyLocalDAG is a DAG that returns some leaves in buffers of their own, as it does for fetched
// ones.
type partlyLocalDAG struct {
	ipld.NodeGetter
	here     int // the number of nodes that are stored here
	together int // the number of nodes that were asked for together
}

func (d *partlyLocalDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if d.here--; d.here < 0 {
		ctx = blocks.IntoBuffer(ctx, nil)
	}
	return d.NodeGetter.Get(ctx, c)
}

func (d *partlyLocalDAG) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	d.together += len(cids)
	return d.NodeGetter.GetMany(ctx, cids)
}

// Stored leaves are read one by one into a buffer. Reading ahead begins after the first other one.
func TestOnlyFetchedLeavesAreReadAhead(t *testing.T) {
	t.Parallel()
	const leaves = 12
	store, data := OpenStore(t), testkit.Noise(0, leaves*leafBytes-5)
	for name, with := range map[string]Settings{"plain": {}, "private": {Kind: Private}} {
		o := put(t, store.Make(t, name, with), Object{Key: "a"}, string(data))
		for here, want := range map[int]int{0: leaves - 1, 5: leaves - 6, leaves: 0} {
			dag, options := &partlyLocalDAG{NodeGetter: store.o.DAG, here: 1 + here}, store.o
			options.DAG = dag
			r, err := (&Bucket{s: New(options)}).Open(t.Context(), o.Content, 3, o.Size-3)
			testkit.Must(t, err)
			got, err := io.ReadAll(r)
			testkit.Must(t, err)
			testkit.Must(t, r.Close())
			if !bytes.Equal(got, data[3:]) || dag.together != want {
				t.Errorf("%s, %d leaves here: equal is %t with %d leaves read ahead, want %d", name, here,
					bytes.Equal(got, data[3:]), dag.together, want)
			}
		}
	}
}

// noColdBlocks is the index of a peer with cold packs that lacks the content.
type noColdBlocks struct{ coldread.Index }

func (noColdBlocks) ColdSize(multihash.Multihash) (int, bool) { return 0, false }

func TestWithColdPacksAFewReadersFetchMore(t *testing.T) {
	t.Parallel()
	store := OpenStore(t)
	o := put(t, store.Make(t, "wide", Settings{}), Object{Key: "a"},
		string(testkit.Noise(0, (1+hintedLeaves)*leafBytes)))
	dag, options := &partlyLocalDAG{NodeGetter: store.o.DAG}, store.o
	options.DAG, options.Cold = dag, coldread.New(noColdBlocks{}, nil)
	bucket := &Bucket{s: New(options)}
	open := func(want int) io.Closer {
		dag.together = 0
		r, err := bucket.Open(t.Context(), o.Content, 0, o.Size)
		testkit.Must(t, err)
		if _, err := io.CopyN(io.Discard, r, leafBytes+1); err != nil || dag.together != want {
			t.Errorf("%d leaves were fetched together, want %d: %v", dag.together, want, err)
		}
		return r
	}
	first := open(hintedLeaves)
	for range wideReaders - 1 {
		defer open(hintedLeaves).Close()
	}
	testkit.Must(t, errors.Join(open(readAhead).Close(), first.Close()))
	testkit.Must(t, open(hintedLeaves).Close())
}
