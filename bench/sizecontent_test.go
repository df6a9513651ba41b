package bench

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"
)

const (
	// fileBlocks is the number of blocks of a file: its root, and its leaves.
	fileBlocks = 20
	// folderEntries is the number of files or folders in a folder.
	folderEntries = 100
	// garbageShare is the number of files for each one whose leaves are garbage.
	garbageShare = 20
)

type (
	blockSink   func(blocks.Block)
	blockSource func(blockSink)
)

// content is a tree of files with leaves of blockSize. The same fields give the same blocks.
type content struct {
	files int
	raw   bool // CIDv1 with raw leaves; otherwise CIDv0 with dag-pb leaves, as in kubo's default add
	seed  uint64

	// These are set by eachLeaf. The last folder is the root.
	fileRoots, folders []linkedBlock
}

// linkedBlock is a block with links.
type linkedBlock struct {
	blocks.Block
	size uint64 // with all blocks below it
}

func (c *content) leaves() int { return c.files * (fileBlocks - 1) }

func (c *content) leaf(n int) ipld.Node {
	data, random := make([]byte, 0, blockSize), rand.NewPCG(c.seed, uint64(n))
	for len(data) < blockSize {
		data = binary.LittleEndian.AppendUint64(data, random.Uint64())
	}
	if c.raw {
		return merkledag.NewRawNode(data)
	}
	return merkledag.NodeWithData(unixfs.FilePBData(data, blockSize))
}

// eachLeaf makes all blocks. It passes the leaves to put, and keeps the others.
func (c *content) eachLeaf(put blockSink) {
	file := unixfs.NewFSNode(unixfs.TFile)
	for range fileBlocks - 1 {
		file.AddBlockSize(blockSize)
	}
	data := must(file.GetBytes())
	c.fileRoots, c.folders = nil, nil
	for n := 0; n < c.leaves(); {
		var links []*ipld.Link
		for ; len(links) < fileBlocks-1; n++ {
			leaf := c.leaf(n)
			put(leaf)
			links = append(links, &ipld.Link{Cid: leaf.Cid(), Size: uint64(len(leaf.RawData()))})
		}
		c.fileRoots = append(c.fileRoots, c.node(data, links))
	}
	for level := c.fileRoots; len(level) > 1; {
		above := len(c.folders)
		for entries := range slices.Chunk(level, folderEntries) {
			var links []*ipld.Link
			for i, e := range entries {
				links = append(links, &ipld.Link{Name: strconv.Itoa(i), Cid: e.Cid(), Size: e.size})
			}
			c.folders = append(c.folders, c.node(unixfs.FolderPBData(), links))
		}
		level = c.folders[above:]
	}
}

func (c *content) node(data []byte, links []*ipld.Link) linkedBlock {
	node := merkledag.NodeWithData(data)
	if c.raw {
		must(0, node.SetCidBuilder(merkledag.V1CidPrefix()))
	}
	must(0, node.SetLinks(links))
	return linkedBlock{must(blocks.NewBlockWithCid(node.RawData(), node.Cid())), must(node.Size())}
}

func (c *content) eachFileRoot(put blockSink) {
	for _, b := range c.fileRoots {
		put(b)
	}
}

func (c *content) eachFolder(put blockSink) {
	for _, b := range c.folders {
		put(b)
	}
}

func (c *content) root() string { return c.folders[len(c.folders)-1].Cid().String() }

func (c *content) fileCIDs() (cids []string) {
	c.eachFileRoot(func(b blocks.Block) { cids = append(cids, b.Cid().String()) })
	return cids
}

// must is for the encoding of generated blocks, which fails only if the benchmark is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
