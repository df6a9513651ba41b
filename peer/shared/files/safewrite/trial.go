package safewrite

import (
	"context"
	"errors"
	"io"
	"math"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/unixfs/mod"
	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// sampleBytes bounds the hole and the data that a trial adds to a file. The first new byte shows
// which nodes the modifier extends, and a leaf of this size is too long for an inline CID.
const sampleBytes = 2 * verifcid.DefaultMaxIdentityDigestSize

var errMalformed = errors.New("the node could not be read as a part of a file")

// succeeds reports whether the modifier makes a write to a file of the given size without damage.
// It tries only the truncation and the extension, because the modifier overwrites existing bytes
// correctly. It stores nothing, and fails only if a block of the file cannot be read.
func succeeds(ctx context.Context, dag ipld.NodeGetter, file ipld.Node, size int64,
	w Write) (bool, error) {
	if w.Truncate {
		size = 0
	}
	hole := min(max(w.Offset-size, 0), sampleBytes)
	overwritten := min(max(size-w.Offset, 0), math.MaxInt64-sampleBytes)
	added := min(max(w.Length(overwritten+sampleBytes)-overwritten, 0), sampleBytes)
	if !w.Truncate && hole+added == 0 {
		return true, nil
	}
	trial := &trialDAG{stored: dag, added: map[cid.Cid]ipld.Node{}}
	err := trial.modify(ctx, file, w, size+hole, added)
	return err == nil && trial.readErr == nil, trial.readErr
}

// trialDAG keeps new nodes in memory, and refuses malformed ones. It has only the methods that the
// modifier calls for a write.
type trialDAG struct {
	ipld.DAGService
	stored  ipld.NodeGetter
	added   map[cid.Cid]ipld.Node
	readErr error
}

// modify takes the steps of files/write, with zeros as the content.
func (d *trialDAG) modify(ctx context.Context, file ipld.Node, w Write, at, length int64) error {
	m, err := mod.NewDagModifier(ctx, file, d, chunker.DefaultSplitter)
	if err != nil {
		return err
	}
	if w.RawLeaves != nil {
		m.RawLeaves = *w.RawLeaves
	}
	if w.Truncate {
		if err := m.Truncate(0); err != nil {
			return err
		}
	}
	if _, err := m.Seek(at, io.SeekStart); err != nil || length == 0 {
		return err
	}
	if _, err := m.Write(make([]byte, length)); err != nil {
		return err
	}
	return m.Sync()
}

// Get implements ipld.DAGService.
func (d *trialDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if node, ok := d.added[c]; ok {
		return node.Copy(), nil
	}
	node, err := d.stored.Get(ctx, c)
	if err != nil {
		d.readErr = err
	}
	return node, err
}

// Add implements ipld.DAGService.
func (d *trialDAG) Add(_ context.Context, node ipld.Node) error {
	if hasDataAndLinks(node) || isTooLong(node.Cid()) {
		return errMalformed
	}
	for _, link := range node.Links() {
		if isTooLong(link.Cid) {
			return errMalformed
		}
	}
	d.added[node.Cid()] = node.Copy()
	return nil
}

// isTooLong reports whether a CID has more inline content than a node accepts.
func isTooLong(c cid.Cid) bool {
	prefix := c.Prefix()
	return prefix.MhType == multihash.IDENTITY &&
		prefix.MhLength > verifcid.DefaultMaxIdentityDigestSize
}
