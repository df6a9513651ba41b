package files

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// readCounter counts the bytes of the blocks that are read.
type readCounter struct {
	blockstore.GCBlockstore
	bytes *atomic.Int64
}

func (c readCounter) Get(ctx context.Context, key cid.Cid) (blocks.Block, error) {
	block, err := c.GCBlockstore.Get(ctx, key)
	if err == nil {
		c.bytes.Add(int64(len(block.RawData())))
	}
	return block, err
}

// The search for the blocks of a change reads no leaf that was just stored.
func TestCostOfALargeFile(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	root, end, err := r.Begin(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/large", unixfs.EmptyFileNode()))
	file, err := mfs.Lookup(root, "/large")
	testkit.Must(t, err)
	open, err := file.(*mfs.File).Open(ctx, mfs.Flags{Write: true, Sync: true})
	testkit.Must(t, err)
	_, err = open.Write(testkit.Noise(1, 1<<20))
	testkit.Must(t, errors.Join(err, open.Close(), end()(ctx)))

	counted, read := *r.blocks, new(atomic.Int64)
	counted.GCBlockstore = readCounter{counted.GCBlockstore, read}
	now, err := r.Root()
	testkit.Must(t, err)
	found := 0
	for next := []cid.Cid{now}; len(next) > 0; found++ {
		links, err := counted.links(ctx, next[0])
		testkit.Must(t, err)
		next = append(next[1:], links...)
	}
	if found != 6 || read.Load() > 1<<10 {
		t.Errorf("found %d blocks by reading %d bytes, want 6 with 1 KiB at most", found, read.Load())
	}
}

func TestFollowerRepairsALeafThatIsWrittenAgain(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	o, dir := r.opts, filepath.Join(t.TempDir(), "ipfs")
	o.Node = ipfstest.Open(t, dir)
	o.Stores = func(context.Context) ([]peer.ID, error) {
		return []peer.ID{r.opts.ID, o.Node.Identity}, nil
	}
	follower := r.anotherWith(o)
	content := testkit.Noise(1, 100_000)
	file := merkledag.NodeWithData(unixfs.FilePBData(content, uint64(len(content))))
	testkit.Must(t, follower.blocks.Put(ctx, file))
	packs, _ := filepath.Glob(filepath.Join(dir, "packs", "*.car"))
	damaged := false
	for _, name := range packs {
		pack := testkit.ReadFile(t, name)
		if at := bytes.Index(pack, content); at >= 0 {
			pack[at]++
			testkit.Must(t, os.WriteFile(name, pack, 0o600))
			damaged = true
		}
	}
	if !damaged {
		t.Fatalf("the leaf is in none of %q", packs)
	}

	root, end, err := r.Begin(ctx)
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(mfs.PutNode(root, "/again", file), end()(ctx)))
	testkit.Must(t, follower.fetchAll(ctx))
	if _, err := follower.blocks.Get(ctx, file.Cid()); err != nil {
		t.Errorf("the follower's copy is still damaged: %v", err)
	}
}
