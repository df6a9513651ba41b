package buckets

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	pool "github.com/libp2p/go-buffer-pool"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/pins"
)

// These limits give files the layout of `ipfs add --cid-version=1`.
const (
	leafBytes = 256 << 10
	maxLinks  = 174
)

// fileNode is a node in the DAG of a file.
type fileNode struct {
	cid     cid.Cid
	size    int64 // the file bytes below the node, without the counters of encrypted leaves
	dagSize uint64
}

// fileBuilder builds a balanced file of leaves. Unlike boxo's builder it also takes leaves that are
// already stored, so that joining parts reads no content.
type fileBuilder struct {
	to       Target
	levels   [][]fileNode // the nodes that have no parent yet, by level; level 0 has the leaves
	unstored []ipld.Node
}

// flush stores the new nodes.
func (b *fileBuilder) flush(ctx context.Context) error {
	nodes := b.unstored
	b.unstored = nil
	if err := ctx.Err(); err != nil || len(nodes) == 0 {
		return err
	}
	return b.to.dag.AddMany(ctx, nodes)
}

func (b *fileBuilder) add(ctx context.Context, level int, p fileNode) error {
	if level == len(b.levels) {
		b.levels = append(b.levels, nil)
	}
	if len(b.levels[level]) == maxLinks {
		if err := b.close(ctx, level); err != nil {
			return err
		}
	}
	b.levels[level] = append(b.levels[level], p)
	return nil
}

// close creates the parent node for the parentless nodes at one level of the tree.
func (b *fileBuilder) close(ctx context.Context, level int) error {
	file, node := unixfs.NewFSNode(unixfs.TFile), new(merkledag.ProtoNode)
	if err := node.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		return err
	}
	var below uint64
	for _, p := range b.levels[level] {
		file.AddBlockSize(uint64(p.size))
		if err := node.AddRawLink("", &ipld.Link{Cid: p.cid, Size: p.dagSize}); err != nil {
			return err
		}
		below += p.dagSize
	}
	data, err := file.GetBytes()
	if err != nil {
		return err
	}
	node.SetData(data)
	if b.unstored = append(b.unstored, node); len(b.unstored) >= maxLinks { // only in a join
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.levels[level] = b.levels[level][:0]
	parent := fileNode{node.Cid(), int64(file.FileSize()), below + uint64(len(node.RawData()))}
	return b.add(ctx, level+1, parent)
}

// addLeaves hashes the next chunks of the file together, and stores them. It owns their buffers.
func (b *fileBuilder) addLeaves(ctx context.Context, chunks ...[]byte) error {
	leaves := make([][]byte, len(chunks))
	for i, data := range chunks {
		leaves[i] = b.to.key.leaf(data)
		if b.to.key.block != nil { // encryption has copied the data
			pool.Put(data)
		}
	}
	for i, digest := range blockhash.Sums(leaves) {
		c := cid.NewCidV1(cid.Raw, blockhash.Multihash(digest))
		leaf, err := blocks.NewBlockWithCid(leaves[i], c)
		if err != nil {
			return err
		}
		b.unstored = append(b.unstored, &merkledag.RawNode{Block: leaf})
		p := fileNode{leaf.Cid(), int64(len(chunks[i])), uint64(len(leaves[i]))}
		if err := b.add(ctx, 0, p); err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

func (b *fileBuilder) finish(ctx context.Context) (Content, error) {
	if len(b.levels) == 0 {
		if err := b.addLeaves(ctx, []byte{}); err != nil {
			return Content{}, err
		}
	}
	level := 0
	for ; level < len(b.levels)-1 || len(b.levels[level]) > 1; level++ {
		if err := b.close(ctx, level); err != nil {
			return Content{}, err
		}
	}
	if err := b.flush(ctx); err != nil {
		return Content{}, err
	}
	root := b.levels[level][0]
	return Content{Cid: root.cid.String(), Size: root.size, DAGSize: root.dagSize,
		SealedKey: b.to.key.sealed}, nil
}

// stickyReader remembers the first error of a reader. The chunker drops an error that comes with
// the last bytes of a leaf, and mistakes io.ErrUnexpectedEOF for the end.
type stickyReader struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (s *stickyReader) Read(p []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.Reader.Read(p)
	}
	return n, s.err
}

// FromReader returns a Source that stores the bytes of r. Their MD5 is the ETag.
func FromReader(r io.Reader) Source {
	return func(ctx context.Context, to Target) (Content, error) {
		in, sum, b := &stickyReader{Reader: r}, md5.New(), &fileBuilder{to: to}
		var storing errgroup.Group // hashes and stores some leaves while the next ones are read
		for splitter := chunk.NewSizeSplitter(in, leafBytes); in.err == nil; {
			chunks := nextChunks(splitter, sum)
			if storing.Wait() != nil || in.err != nil && in.err != io.EOF {
				break
			}
			if len(chunks) == 1 && len(b.levels) == 0 {
				return oneLeaf(ctx, to, chunks[0], sum)
			}
			storing.Go(func() error {
				return request.Run(ctx, func() error { return b.addLeaves(ctx, chunks...) })
			})
		}
		if err := storing.Wait(); err != nil {
			return Content{}, fmt.Errorf("store the upload: %w", err)
		}
		if in.err != io.EOF {
			return Content{}, fmt.Errorf("read the upload: %w", in.err)
		}
		c, err := b.finish(ctx)
		if err != nil {
			return Content{}, err
		}
		c.ETag = hex.EncodeToString(sum.Sum(nil))
		return c, nil
	}
}

// nextChunks reads as many chunks as can be hashed together, and writes them to sum. It returns
// fewer at the end of the file, or after an error.
func nextChunks(from chunk.Splitter, sum hash.Hash) (chunks [][]byte) {
	for len(chunks) < blockhash.Lanes {
		data, err := from.NextBytes()
		if err != nil {
			break
		}
		sum.Write(data)
		chunks = append(chunks, data)
	}
	return chunks
}

// oneLeaf stores a small file without a further goroutine.
func oneLeaf(ctx context.Context, to Target, data []byte, sum hash.Hash) (Content, error) {
	leaf := merkledag.NewRawNode(to.key.leaf(data))
	if err := to.dag.Add(ctx, leaf); err != nil {
		return Content{}, fmt.Errorf("store the upload: %w", err)
	}
	return Content{Cid: leaf.Cid().String(), Size: int64(len(data)), SealedKey: to.key.sealed,
		DAGSize: uint64(len(leaf.RawData())), ETag: hex.EncodeToString(sum.Sum(nil))}, nil
}

// importCAR stores the blocks of a stored CAR file, and returns its root.
func (b *Bucket) importCAR(ctx context.Context, w pins.Write, to ipld.DAGService,
	c Content) (clusterapi.Cid, error) {
	file, err := b.Open(ctx, c, 0, c.Size)
	if err != nil {
		return clusterapi.CidUndef, err
	}
	defer file.Close()
	in, err := carfile.Open(file)
	if err != nil || len(in.Roots) != 1 {
		return clusterapi.CidUndef, errors.Join(ErrBadCAR, err)
	}
	root, batch := clusterapi.NewCid(in.Roots[0]), ipld.NewBatch(ctx, to)
	_, err = in.Import(ctx, func(block blocks.Block) error {
		return batch.Add(ctx, &merkledag.RawNode{Block: block})
	})
	if bad, ok := errors.AsType[*carfile.BlockError](err); ok {
		return root, fmt.Errorf("%w: %w", ErrBadCAR, bad.Err)
	}
	if err != nil {
		return root, err
	}
	if err := batch.Commit(); err != nil {
		return root, err
	}
	if whole, err := b.s.o.Pins.Whole(ctx, w, root); !whole {
		return root, errors.Join(ErrBadCAR, err)
	}
	return root, nil
}
