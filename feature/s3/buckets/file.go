package buckets

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	pool "github.com/libp2p/go-buffer-pool"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/pins"
)

// These limits give files the layout of `ipfs add --cid-version=1`.
const (
	leafBytes = 256 << 10
	maxLinks  = 174
)

// piece is a node in the DAG of a file.
type piece struct {
	cid     cid.Cid
	size    int64 // the file bytes below the node, without the counters of encrypted leaves
	dagSize uint64
}

// tree builds a balanced file of leaves. Unlike boxo's builder it also takes leaves that are
// already stored, so that joining parts reads no content.
type tree struct {
	batch  *ipld.Batch
	key    contentKey
	levels [][]piece // the nodes that have no parent yet, by level; level 0 has the leaves
}

func newTree(ctx context.Context, to Target) *tree {
	return &tree{batch: ipld.NewBatch(ctx, to.dag), key: to.key}
}

func (t *tree) add(ctx context.Context, level int, p piece) error {
	if level == len(t.levels) {
		t.levels = append(t.levels, nil)
	}
	if len(t.levels[level]) == maxLinks {
		if err := t.close(ctx, level); err != nil {
			return err
		}
	}
	t.levels[level] = append(t.levels[level], p)
	return nil
}

// close creates the parent node for the parentless nodes at one level of the tree.
func (t *tree) close(ctx context.Context, level int) error {
	file, node := unixfs.NewFSNode(unixfs.TFile), new(merkledag.ProtoNode)
	if err := node.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		return err
	}
	var below uint64
	for _, p := range t.levels[level] {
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
	if err := t.batch.Add(ctx, node); err != nil {
		return err
	}
	t.levels[level] = t.levels[level][:0]
	parent := piece{node.Cid(), int64(file.FileSize()), below + uint64(len(node.RawData()))}
	return t.add(ctx, level+1, parent)
}

func (t *tree) addLeaf(ctx context.Context, data []byte) error {
	leaf := merkledag.NewRawNode(t.key.leaf(data))
	if err := t.batch.Add(ctx, leaf); err != nil {
		return err
	}
	return t.add(ctx, 0, piece{leaf.Cid(), int64(len(data)), uint64(len(leaf.RawData()))})
}

func (t *tree) finish(ctx context.Context) (Content, error) {
	if len(t.levels) == 0 {
		if err := t.addLeaf(ctx, []byte{}); err != nil {
			return Content{}, err
		}
	}
	level := 0
	for ; level < len(t.levels)-1 || len(t.levels[level]) > 1; level++ {
		if err := t.close(ctx, level); err != nil {
			return Content{}, err
		}
	}
	if err := t.batch.Commit(); err != nil {
		return Content{}, err
	}
	root := t.levels[level][0]
	return Content{Cid: root.cid.String(), Size: root.size, DAGSize: root.dagSize,
		SealedKey: t.key.sealed}, nil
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
		in, sum, t := &stickyReader{Reader: r}, md5.New(), newTree(ctx, to)
		var storing errgroup.Group // hashes each leaf while the next one is read
		for leaves := chunk.NewSizeSplitter(in, leafBytes); in.err == nil; {
			data, err := leaves.NextBytes()
			if err != nil {
				break
			}
			sum.Write(data)
			if storing.Wait() != nil {
				break
			}
			if in.err == io.EOF && len(t.levels) == 0 {
				return oneLeaf(ctx, to, data, sum)
			}
			storing.Go(func() error {
				// Encryption copies the data, so the buffer can go back to the chunker's pool.
				if to.key.block != nil {
					defer pool.Put(data)
				}
				return request.Run(ctx, func() error { return t.addLeaf(ctx, data) })
			})
		}
		if err := storing.Wait(); err != nil {
			return Content{}, fmt.Errorf("store the upload: %w", err)
		}
		if in.err != io.EOF {
			return Content{}, fmt.Errorf("read the upload: %w", in.err)
		}
		c, err := t.finish(ctx)
		if err != nil {
			return Content{}, err
		}
		c.ETag = hex.EncodeToString(sum.Sum(nil))
		return c, nil
	}
}

// oneLeaf stores a small file without the goroutines of a batch.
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
	c Content) (api.Cid, error) {
	file, err := b.Open(ctx, c, 0, c.Size)
	if err != nil {
		return api.CidUndef, err
	}
	defer file.Close()
	in, err := carfile.Open(file)
	if err != nil || len(in.Roots) != 1 {
		return api.CidUndef, errors.Join(ErrBadCAR, err)
	}
	root, batch := api.NewCid(in.Roots[0]), ipld.NewBatch(ctx, to)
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
