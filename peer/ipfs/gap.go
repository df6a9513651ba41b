package ipfs

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
)

type missingKey struct{}

// WhenMissing returns a context in which a fetch calls f once, before it waits for the first block
// below the root that is not stored locally.
func WhenMissing(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, missingKey{}, f)
}

// firstGap finds the first missing block of a fetch.
type firstGap struct {
	store  blockstore.Blockstore
	report func()
	found  atomic.Bool
}

// newFirstGap returns nil if ctx does not come from WhenMissing.
func newFirstGap(ctx context.Context, store blockstore.Blockstore) *firstGap {
	report, asked := ctx.Value(missingKey{}).(func())
	if !asked {
		return nil
	}
	return &firstGap{store: store, report: report}
}

// check looks for a block that the fetch is about to read. g may be nil.
func (g *firstGap) check(ctx context.Context, c cid.Cid) {
	if g == nil || g.found.Load() {
		return
	}
	here, err := g.store.Has(ctx, c) // the read reports a failure
	if err == nil && !here && !g.found.Swap(true) {
		g.report()
	}
}
