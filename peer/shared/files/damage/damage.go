// Package damage notices the files that boxo's reader returns only in part.
//
// Upstream: that reader skips the data of a node with links, and reports success. Boxo's modifier
// makes such nodes; see package safewrite. The checks here look at the nodes that a reader gets
// anyway, and agree with those of package ordered.
package damage

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// ErrIncomplete follows the readable bytes of a damaged file.
var ErrIncomplete = errors.New("a file is damaged, because one of its blocks has both data and " +
	"links; bytes are missing, so write the file again from its source")

// Read returns at most limit bytes of a file from offset on, until ctx ends. If the file is
// damaged, the reader ends with ErrIncomplete instead of io.EOF.
func Read(ctx context.Context, dag ipld.NodeGetter, root ipld.Node,
	offset, limit int64) (io.Reader, error) {
	w := new(Watch)
	w.inspect(root, nil)
	file, err := uio.NewDagReader(ctx, root, watchedNodes{dag, w})
	if err != nil {
		return nil, err
	}
	if _, err := file.Seek(offset, io.SeekStart); err != nil {
		return nil, err
	}
	return io.MultiReader(io.LimitReader(file, limit), verdict{w}), nil
}

// verdict is an empty reader that fails if its watch has seen damage.
type verdict struct{ watch *Watch }

// Read implements io.Reader.
func (v verdict) Read([]byte) (int, error) {
	if v.watch.SawDamage() {
		return 0, ErrIncomplete
	}
	return 0, io.EOF
}

// Watch notices the damaged nodes that a reader gets. Its zero value is ready for any goroutine.
type Watch struct{ damaged atomic.Bool }

// SawDamage reports whether a damaged node has been read.
func (w *Watch) SawDamage() bool { return w.damaged.Load() }

func (w *Watch) inspect(node ipld.Node, err error) {
	if err == nil && In(node) {
		w.damaged.Store(true)
	}
}

// In reports whether readers skip a part of a node's content. A later truncation leaves an empty
// first child. The children are then the whole file, and only its size is wrong.
func In(node ipld.Node) bool {
	if len(node.Links()) == 0 {
		return false
	}
	info, err := unixfs.ExtractFSNode(node)
	return err == nil && (info.Type() == unixfs.TFile || info.Type() == unixfs.TRaw) &&
		len(info.Data()) > 0 && (info.NumChildren() == 0 || info.BlockSize(0) > 0)
}

// Store returns a blockstore whose reads are watched.
func (w *Watch) Store(s blockstore.GCBlockstore) blockstore.GCBlockstore {
	return watchedStore{s, w}
}

type watchedStore struct {
	blockstore.GCBlockstore
	watch *Watch
}

// Get implements blockstore.Blockstore.
func (s watchedStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := s.GCBlockstore.Get(ctx, c)
	if err == nil && c.Type() == cid.DagProtobuf {
		s.watch.inspect(merkledag.DecodeProtobufBlock(block))
	}
	return block, err
}

// Sessions returns a DAG service whose sessions are watched. Kubo reads each file in a session.
func (w *Watch) Sessions(dag ipld.DAGService) ipld.DAGService { return watchedDAG{dag, w} }

type watchedDAG struct {
	ipld.DAGService
	watch *Watch
}

// Session implements merkledag.SessionMaker.
func (d watchedDAG) Session(ctx context.Context) ipld.NodeGetter {
	return watchedNodes{merkledag.NewSession(ctx, d.DAGService), d.watch}
}

type watchedNodes struct {
	nodes ipld.NodeGetter
	watch *Watch
}

// Get implements ipld.NodeGetter.
func (n watchedNodes) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := n.nodes.Get(ctx, c)
	n.watch.inspect(node, err)
	return node, err
}

// GetMany implements ipld.NodeGetter. Like the original's, its goroutine ends with the results.
func (n watchedNodes) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	results := n.nodes.GetMany(ctx, cids)
	inspected := make(chan *ipld.NodeOption, len(cids)+1) // with an error, so no send blocks
	go func() {
		defer close(inspected)
		for result := range results {
			n.watch.inspect(result.Node, result.Err)
			inspected <- result
		}
	}()
	return inspected
}
