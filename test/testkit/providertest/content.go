package providertest

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

// LeafSize is the size of the leaves of a file.
const LeafSize = 1 << 10

// Content makes DAGs of UnixFS that share no blocks.
type Content struct {
	Store blockstore.Blockstore
	t     testing.TB
	dag   ipld.DAGService
	seed  uint64
}

// NewStore returns an empty store in memory.
func NewStore() blockstore.Blockstore {
	return blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore()))
}

// NewContent returns empty content.
func NewContent(t testing.TB) *Content {
	store := NewStore()
	return &Content{Store: store, t: t, dag: merkledag.NewDAGService(blockservice.New(store, nil))}
}

// File adds a file. Its inner nodes have 174 links.
func (c *Content) File(leaves int) ipld.Node {
	c.seed++
	data := bytes.NewReader(testkit.Noise(c.seed, leaves*LeafSize))
	file, err := importer.BuildDagFromReader(c.dag, chunker.NewSizeSplitter(data, LeafSize))
	testkit.Must(c.t, err)
	return file
}

// Tree adds directories with so many entries on each level, named by numbers. The entries of the
// last level are files of one block.
func (c *Content) Tree(widths ...int) ipld.Node {
	if len(widths) == 0 {
		return c.File(1)
	}
	dir := unixfs.EmptyDirNode()
	for i := range widths[0] {
		testkit.Must(c.t, dir.AddNodeLink(fmt.Sprint(i), c.Tree(widths[1:]...)))
	}
	testkit.Must(c.t, c.dag.Add(c.t.Context(), dir))
	return dir
}

// Sharded adds a sharded directory with files of one block.
func (c *Content) Sharded(files int) ipld.Node {
	shard, err := hamt.NewShard(c.dag, 256)
	testkit.Must(c.t, err)
	for i := range files {
		testkit.Must(c.t, shard.Set(c.t.Context(), fmt.Sprint(i), c.File(1)))
	}
	dir, err := shard.Node()
	testkit.Must(c.t, err)
	return dir
}

// Claiming adds a directory of raw blocks with one size, whose links claim another.
func (c *Content) Claiming(claimed uint64, size, blocks int) ipld.Node {
	c.seed++
	data, dir := testkit.Noise(c.seed, size+blocks), unixfs.EmptyDirNode()
	for i := range blocks {
		leaf := merkledag.NewRawNode(data[i : i+size]) // the blocks share their memory
		testkit.Must(c.t, c.dag.Add(c.t.Context(), leaf))
		testkit.Must(c.t, dir.AddRawLink(fmt.Sprint(i), &ipld.Link{Cid: leaf.Cid(), Size: claimed}))
	}
	testkit.Must(c.t, c.dag.Add(c.t.Context(), dir))
	return dir
}
