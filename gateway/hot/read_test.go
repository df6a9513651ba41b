package hot

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	format "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/test/testkit"
)

const blockSize = 256 << 10

// remoteBlocks has blocks that take a while to fetch.
type remoteBlocks struct {
	inner blockservice.BlockService
	delay time.Duration

	asked   atomic.Int64
	running atomic.Int64
	most    atomic.Int64 // most concurrent fetches
}

func (b *remoteBlocks) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b.asked.Add(1)
	now := b.running.Add(1)
	defer b.running.Add(-1)
	for most := b.most.Load(); now > most && !b.most.CompareAndSwap(most, now); most = b.most.Load() {
	}
	select {
	case <-time.After(b.delay):
		return b.inner.GetBlock(ctx, c)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// nothing has no local blocks.
func nothing(_ context.Context, c cid.Cid) (blocks.Block, error) {
	return nil, format.ErrNotFound{Cid: c}
}

type source interface {
	GetBlock(context.Context, cid.Cid) (blocks.Block, error)
}

func newCache(from source, memory int64) *Cache {
	return New(Options{Fetch: from.GetBlock, Local: nothing, Memory: memory,
		Generation: func() uint64 { return 0 }})
}

// file stores a file and returns its root.
func file(t *testing.T, to blockservice.BlockService, content []byte, rawLeaves bool) cid.Cid {
	t.Helper()
	params := helpers.DagBuilderParams{
		Maxlinks: helpers.DefaultLinksPerBlock, RawLeaves: rawLeaves,
		Dagserv:    merkledag.NewDAGService(to),
		CidBuilder: merkledag.V1CidPrefix(),
	}
	builder, err := params.New(chunk.NewSizeSplitter(bytes.NewReader(content), blockSize))
	if err != nil {
		t.Fatal(err)
	}
	root, err := balanced.Layout(builder)
	if err != nil {
		t.Fatal(err)
	}
	return root.Cid()
}

// read returns length bytes of the file from an offset, and the time to the first of them.
func read(t *testing.T, c *Cache, root cid.Cid, size, offset,
	length int64) (got []byte, first time.Duration) {
	t.Helper()
	began := time.Now()
	err := c.Read(t.Context(), Part{Root: root, Size: size, From: offset, Length: length},
		func(piece []byte) error {
			if got == nil {
				got, first = make([]byte, 0, length), time.Since(began)
			}
			got = append(got, piece...)
			return nil
		})
	if err != nil {
		t.Errorf("read %d bytes from %d: %v", length, offset, err)
	}
	return got, first
}

// A file on another peer is streamed with several concurrent fetches. Its first byte takes as many
// round trips as the file has levels, and the rest takes fewer than one for each block.
func TestFileFromElsewhereStreams(t *testing.T) {
	const delay = 10 * time.Millisecond
	content := testkit.Noise(1, 100<<20)
	store := mdtest.Bserv()
	root := file(t, store, content, true)
	synctest.Test(t, func(t *testing.T) {
		source := &remoteBlocks{inner: store, delay: delay}
		c := newCache(source, 256<<20)
		began := time.Now()
		got, first := read(t, c, root, int64(len(content)), 0, int64(len(content)))
		took := time.Since(began)
		if !bytes.Equal(got, content) {
			t.Fatal("other bytes")
		}
		if first > 3*delay {
			t.Errorf("the first byte comes after %s", first)
		}
		if blocks := len(content) / blockSize; took > time.Duration(blocks/8)*delay {
			t.Errorf("%d blocks take %s", blocks, took)
		}
		// At the start two inner nodes share the window with the leaves, beside the leaf that is needed.
		if most := source.most.Load(); most > readAheadWindow/blockSize+2 {
			t.Errorf("%d blocks are read at the same time", most)
		}
		if readAheadBytes := c.readAhead.Used(); readAheadBytes != 0 {
			t.Errorf("%d bytes are still accounted as read ahead", readAheadBytes)
		}
	})
}

// With cold packs, a fast visitor gets a wider window, if the line and the memory allow it.
func TestWindowGrowsForAVisitorWhoWaits(t *testing.T) {
	const delay = 30 * time.Millisecond
	content, store := testkit.Noise(1, 32<<20), mdtest.Bserv()
	whole := Part{Root: file(t, store, content, true), Size: 32 << 20, Length: 32 << 20}
	for name, tc := range map[string]struct {
		distant      bool
		delay, pause time.Duration // of each read, and of the visitor after each block
		memory, want int64
	}{
		"waiting visitor": {true, delay, 0, 256 << 20, widestWindow},
		"slow visitor":    {true, delay, delay, 256 << 20, readAheadWindow},
		"slow line":       {true, 2 * time.Second, 0, 256 << 20, readAheadWindow},
		"little memory":   {true, delay, 0, 12 << 20 * readAheadShare, 6 << 20},
		"no cold packs":   {false, delay, 0, 256 << 20, readAheadWindow},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newCache(&remoteBlocks{inner: store, delay: tc.delay}, tc.memory).o
			o.Distant = tc.distant
			c := New(o)
			var most int64
			testkit.Must(t, c.Read(t.Context(), whole, func([]byte) error {
				most = max(most, c.readAhead.Used())
				time.Sleep(tc.pause)
				return nil
			}))
			if most != tc.want {
				t.Errorf("%s: %d bytes are read ahead, want %d", name, most, tc.want)
			}
		})
	}
}

// A range reads only its own blocks and those above them.
func TestRangeReadsWhatItNeeds(t *testing.T) {
	content := testkit.Noise(2, 100<<20)
	store := mdtest.Bserv()
	root := file(t, store, content, true)
	for _, r := range []struct{ offset, length, blocks int64 }{
		{0, 64 << 10, 3}, {50<<20 + 5, 64 << 10, 3}, {blockSize - 1, 2, 4},
		{int64(len(content)) - 1, 1, 3}, {0, blockSize, 3},
		{10 << 20, 4 * blockSize, 6},
	} {
		source := &remoteBlocks{inner: store}
		got, _ := read(t, newCache(source, 64<<20), root, int64(len(content)), r.offset, r.length)
		if !bytes.Equal(got, content[r.offset:r.offset+r.length]) {
			t.Errorf("%+v: other bytes", r)
		}
		if asked := source.asked.Load(); asked != r.blocks {
			t.Errorf("%+v: %d blocks were read", r, asked)
		}
	}
}

// Files of every shape are read correctly from any position.
func TestStreamReadsWhatWasStored(t *testing.T) {
	store := mdtest.Bserv()
	c := newCache(store, 64<<20)
	for _, size := range []int{0, 1, blockSize - 1, blockSize, blockSize + 1, 3*blockSize + 7,
		200*blockSize + 1} {
		for _, raw := range []bool{true, false} {
			content := testkit.Noise(3, size)
			root := file(t, store, content, raw)
			for _, offset := range []int{0, 1, size / 2, size - 1, size} {
				if offset < 0 || offset > size {
					continue
				}
				got, _ := read(t, c, root, int64(size), int64(offset), int64(size-offset))
				if !bytes.Equal(got, content[offset:]) {
					t.Errorf("%d bytes from %d on, raw %t: %d came", size, offset, raw, len(got))
				}
			}
		}
	}
}

// Concurrent reads of many files larger than the memory do not exceed the memory.
func TestMemoryIsBounded(t *testing.T) {
	const memory, files = minMemory, 6
	store := mdtest.Bserv()
	source := &remoteBlocks{inner: store, delay: time.Microsecond}
	c := newCache(source, memory)
	var readers sync.WaitGroup
	for i := range files {
		content := testkit.Noise(uint64(i), 6<<20+i)
		root := file(t, store, content, i%2 == 0)
		for range 4 {
			readers.Go(func() {
				got, _ := read(t, c, root, int64(len(content)), 0, int64(len(content)))
				if !bytes.Equal(got, content) {
					t.Errorf("file %d: %d bytes", i, len(got))
				}
				used := c.nodes.WeightedSize() + c.responses.WeightedSize()
				if used > memory+2*ordered.LargestLeaf {
					t.Errorf("%d bytes are in memory", used)
				}
			})
		}
	}
	readers.Wait()
	c.nodes.CleanUp()
	if used := c.nodes.WeightedSize(); used > memory {
		t.Errorf("%d bytes are in memory in the end", used)
	}
}

// Concurrent requests for one block share a fetch. A cancelled one does not cancel it for the
// others.
func TestFetchesAreShared(t *testing.T) {
	store := mdtest.Bserv()
	content := testkit.Noise(4, 1000)
	root := file(t, store, content, true)
	synctest.Test(t, func(t *testing.T) {
		source := &remoteBlocks{inner: store, delay: time.Second}
		c := newCache(source, 0)
		first, leave := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() {
			if _, err := c.Node(first, root, true); !errors.Is(err, context.Canceled) {
				t.Errorf("the cancelled request gets %v", err)
			}
		})
		synctest.Wait()
		for range 10 {
			all.Go(func() {
				if n, err := c.Node(t.Context(), root, true); err != nil || !bytes.Equal(n.Data, content) {
					t.Errorf("another request gets %v", err)
				}
			})
		}
		hurried, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := c.Node(hurried, root, true); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request with a short timeout gets %v", err)
		}
		leave()
		all.Wait()
		if asked := source.asked.Load(); asked != 2 {
			t.Errorf("%d fetches", asked)
		}
	})
}

// Nodes with contradictory sizes, and nodes that are no file, are not read.
func TestContradictoryNodes(t *testing.T) {
	leaf := blocks.NewBlock([]byte("leaf"))
	lie := func(edit func(*unixfs.FSNode, *merkledag.ProtoNode)) blocks.Block {
		fs, pb := unixfs.NewFSNode(unixfs.TFile), new(merkledag.ProtoNode)
		fs.AddBlockSize(4)
		if err := pb.AddRawLink("",
			&format.Link{Cid: cid.NewCidV1(cid.Raw, leaf.Cid().Hash())}); err != nil {
			t.Fatal(err)
		}
		edit(fs, pb)
		data, err := fs.GetBytes()
		if err != nil {
			t.Fatal(err)
		}
		pb.SetData(data)
		return pb
	}
	if n := decode(lie(func(*unixfs.FSNode, *merkledag.ProtoNode) {})); n.Size != 4 {
		t.Errorf("a correct node: %+v", n)
	}
	for what, b := range map[string]blocks.Block{
		"more sizes than links": lie(func(fs *unixfs.FSNode, _ *merkledag.ProtoNode) {
			fs.AddBlockSize(9)
		}),
		"another sum": lie(func(fs *unixfs.FSNode, _ *merkledag.ProtoNode) {
			fs.UpdateFilesize(1)
		}),
		"absurd sizes": lie(func(fs *unixfs.FSNode, _ *merkledag.ProtoNode) {
			fs.RemoveAllBlockSizes()
			fs.AddBlockSize(1 << 63)
		}),
		"a directory": merkledag.NodeWithData(unixfs.FolderPBData()),
		"no UnixFS":   merkledag.NodeWithData([]byte("something")),
	} {
		if decode(b).Kind == File {
			t.Errorf("%s is a file", what)
		}
	}
	// Here the size in the node contradicts that of its child.
	long := lie(func(fs *unixfs.FSNode, _ *merkledag.ProtoNode) {
		fs.RemoveAllBlockSizes()
		fs.AddBlockSize(1 << 40)
	})
	store := mdtest.Bserv()
	raw, err := blocks.NewBlockWithCid(leaf.RawData(), cid.NewCidV1(cid.Raw, leaf.Cid().Hash()))
	if err := errors.Join(err, store.AddBlock(t.Context(), long),
		store.AddBlock(t.Context(), raw)); err != nil {
		t.Fatal(err)
	}
	c := newCache(store, 0)
	err = c.Read(t.Context(), Part{Root: long.Cid(), Size: 1 << 40, Length: 1 << 40},
		func(piece []byte) error { return errors.New("got " + string(piece)) })
	if !errors.Is(err, ordered.ErrSizes) {
		t.Errorf("a child that is smaller than its node says: %v", err)
	}
}

// A local read begins only with blocks of this peer. Later ones may come from elsewhere.
func TestLocalReads(t *testing.T) {
	store := mdtest.Bserv()
	const size = 20 * blockSize
	root := file(t, store, testkit.Noise(6, size), true)
	c := newCache(store, 0)
	for _, want := range []int{0, size} {
		got := 0
		err := c.Read(t.Context(), Part{Root: root, Size: size, Length: size, Local: true},
			func(piece []byte) error { got += len(piece); return nil })
		if got != want || (err == nil) != (want == size) {
			t.Errorf("%d bytes, %v, want %d", got, err, want)
		}
		read(t, c, root, size, 0, 1)
	}
}
