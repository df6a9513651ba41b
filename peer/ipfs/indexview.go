package ipfs

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// indexView answers the questions of one walk about its blocks. It looks up each block until that
// has cost as much as a snapshot of the index, and then takes one. A short walk thus scans no large
// index, and a long one makes few random reads.
type indexView struct {
	store    blockIndex
	lookups  int // left until the snapshot; negative afterwards
	snapshot *packs.IndexSnapshot
}

func newIndexView(store blockIndex) *indexView {
	return &indexView{store, store.LookupsPerSnapshot(), new(packs.IndexSnapshot)}
}

// countLookup counts a lookup, and takes the snapshot when it is due.
func (v *indexView) countLookup(ctx context.Context) {
	if v.lookups--; v.lookups != 0 {
		return
	}
	if taken, err := v.store.SnapshotIndex(ctx); err == nil { // a lookup reports a lasting failure
		v.snapshot = taken
	}
}

// isLeaf is the store's IsLeaf.
func (v *indexView) isLeaf(ctx context.Context, c cid.Cid) bool {
	if c.Type() != cid.DagProtobuf {
		return false
	}
	if n, leaf := v.snapshot.Find(c.Hash()); n >= 0 {
		return leaf
	}
	v.countLookup(ctx)
	return v.store.IsLeaf(c)
}

// isKeptLeaf reports whether the snapshot has a block as kept and without links.
func (v *indexView) isKeptLeaf(c cid.Cid) bool {
	kept, leaf := v.snapshot.Kept(c.Hash())
	return kept && (c.Type() == cid.Raw || leaf && c.Type() == cid.DagProtobuf)
}

// keep is the store's Keep. Its result is valid as of the losses before the walk.
func (v *indexView) keep(ctx context.Context, c cid.Cid) (leaf bool, err error) {
	if kept, leaf := v.snapshot.Kept(c.Hash()); kept {
		return leaf, nil
	}
	v.countLookup(ctx)
	return v.store.Keep(c.Hash())
}
