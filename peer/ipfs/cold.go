package ipfs

import (
	"context"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// serveCold runs the loops of the cold packs until ctx ends. Before the first upload it makes the
// repository one that release 0.7 refuses, because that would take cold packs for lost ones.
func (m *packMaintainer) serveCold(ctx context.Context, hooks packs.ColdHooks) {
	allowed := hooks.MayUpload
	hooks.MayUpload = func(ctx context.Context) error {
		if err := allowed(ctx); err != nil {
			return err
		}
		return writeColdSpec(m.node.Repo.Path())
	}
	m.store.Tier().Serve(ctx, hooks)
}

// ColdSpace describes the cold packs of a node, and the disk in front of them.
type ColdSpace struct {
	packs.ColdStatus
	Max     int64 // storage.cold_max, or less if Bounded
	Bounded bool  // the space in the place lowers Max
	// DiskUsed is the size of the blocks on the disk, without the cache. It may grow to DiskMax.
	DiskUsed, DiskMax int64
}

// coldSpace returns nil for a store without a place.
func (m *packMaintainer) coldSpace() (_ *ColdSpace, err error) {
	if !m.store.HasCold() {
		return nil, nil
	}
	c := &ColdSpace{ColdStatus: m.store.Tier().Status()}
	c.Max, c.Bounded = m.store.ColdLimit()
	c.DiskUsed, c.DiskMax, err = m.store.DiskSpace()
	return c, err
}
