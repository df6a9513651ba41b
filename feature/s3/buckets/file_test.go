package buckets

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	dagtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	"github.com/ipfs/kubo/core/coreunix"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/test/testkit"
)

// TestTree compares files of tiny leaves with boxo's, at each size where the depth changes.
func TestTree(t *testing.T) {
	t.Parallel()
	for _, leaves := range []int{0, 1, 2, maxLinks, maxLinks + 1, maxLinks*maxLinks + 1} {
		stored := dagtest.Bserv()
		dag, data := merkledag.NewDAGService(stored), make([]byte, 2*leaves)
		_, _ = rand.Read(data[max(0, len(data)-1000):])
		ours := &fileBuilder{to: Target{dag: dag}}
		for some := range slices.Chunk(slices.Collect(slices.Chunk(data, 2)), blockhash.Lanes) {
			testkit.Must(t, ours.addLeaves(authz.AsOperator(t.Context()), some...))
		}
		got, err := ours.finish(authz.AsOperator(t.Context()))
		testkit.Must(t, err)
		theirs, err := (&helpers.DagBuilderParams{Maxlinks: helpers.DefaultLinksPerBlock, RawLeaves: true,
			CidBuilder: merkledag.V1CidPrefix(), Dagserv: dagtest.Mock()}).
			New(chunk.NewSizeSplitter(bytes.NewReader(data), 2))
		testkit.Must(t, err)
		want, err := balanced.Layout(theirs)
		testkit.Must(t, err)
		if size, _ := want.Size(); got.Cid != want.Cid().String() || got.DAGSize != size {
			t.Errorf("%d leaves: got %+v, want %s of %d bytes", leaves, got, want.Cid(), size)
		}
		from, to := max(0, got.Size-1101), max(0, got.Size-1)
		b := &Bucket{s: New(Options{DAG: dag, Blocks: stored.Blockstore()})}
		r, err := b.Open(authz.AsOperator(t.Context()), got, from, to-from)
		testkit.Must(t, err)
		if read, err := io.ReadAll(r); !bytes.Equal(read, data[from:to]) {
			t.Errorf("%d leaves: got other bytes from %d to %d, %v", leaves, from, to, err)
		}
		testkit.Must(t, r.Close())
	}
}

// TestFromReader compares files with boxo's, at the sizes around those of a batch of leaves.
func TestFromReader(t *testing.T) {
	t.Parallel()
	const batch = blockhash.Lanes * leafBytes
	data := make([]byte, batch+3*leafBytes+1)
	_, _ = rand.Read(data)
	for _, size := range []int{0, leafBytes, leafBytes + 1, batch, batch + 1, len(data)} {
		ctx, dag := t.Context(), dagtest.Mock()
		got, err := FromReader(bytes.NewReader(data[:size]))(ctx, Target{dag: dag})
		testkit.Must(t, err)
		theirs, err := (&helpers.DagBuilderParams{Maxlinks: helpers.DefaultLinksPerBlock, RawLeaves: true,
			CidBuilder: merkledag.V1CidPrefix(), Dagserv: dagtest.Mock()}).
			New(chunk.NewSizeSplitter(bytes.NewReader(data[:size]), leafBytes))
		testkit.Must(t, err)
		want, err := balanced.Layout(theirs)
		testkit.Must(t, err)
		if got.Cid != want.Cid().String() || got.ETag != fmt.Sprintf("%x", md5.Sum(data[:size])) {
			t.Errorf("%d bytes: got %+v, want %s with their MD5", size, got, want.Cid())
		}
		testkit.Must(t, merkledag.FetchGraph(ctx, want.Cid(), dag))
	}
}

// TestShardedFolder compares a folder that is too large for one block with kubo's.
func TestShardedFolder(t *testing.T) {
	t.Parallel()
	b, many := OpenStore(t).Make(t, "large", Settings{}), make(map[string]files.Node)
	b.Fill(t, 1200, func(i int) string {
		name := fmt.Sprintf("%0200d", i)
		many[name] = files.NewBytesFile([]byte("content"))
		return "many/" + name
	})
	for _, key := range []string{"empty/", "many", "no//path", "/no"} {
		put(t, b, Object{Key: key}, "")
	}
	got, err := b.Snapshot(authz.AsOperator(t.Context()), func(AccessRequest) error { return nil })
	testkit.Must(t, err)
	adder, err := coreunix.NewAdder(authz.AsOperator(t.Context()), nil, nil, dagtest.Mock())
	testkit.Must(t, err)
	adder.Pin, adder.RawLeaves, adder.CidBuilder = false, true, merkledag.V1CidPrefix()
	adder.IncludeEmptyDirs = true
	want, err := adder.AddAllAndPin(authz.AsOperator(t.Context()),
		files.NewMapDirectory(map[string]files.Node{
			"empty": files.NewMapDirectory(nil), "first": files.NewBytesFile([]byte("content")),
			"many": files.NewMapDirectory(many)}))
	if testkit.Must(t, err); got.Cid != want.Cid() {
		t.Errorf("got %s, want %s", got, want.Cid())
	}
}

func TestLostContentIsExplained(t *testing.T) {
	t.Parallel()
	b := OpenStore(t).Make(t, "lost", Settings{})
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	lost := Content{Cid: merkledag.NewRawNode([]byte("lost")).Cid().String(), Size: 4}
	if _, err := b.Open(ctx, lost, 0, 4); !strings.Contains(fmt.Sprint(err), "no peer has sent") {
		t.Errorf("got %v, want that no peer has the content", err)
	}
}
