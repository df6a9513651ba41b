package ipfs

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// customStore is the blockStore of a custom Datastore.Spec, which kubo opens and closes. It has no
// index and reports no losses. Its generations order the requests, but its blocks have none.
type customStore struct{ generation atomic.Uint32 }

func (*customStore) Stored(multihash.Multihash) (int, error)    { return 0, packs.ErrNotFound }
func (*customStore) Keep(multihash.Multihash) (bool, error)     { return false, packs.ErrNotFound }
func (*customStore) IsLeaf(cid.Cid) bool                        { return false }
func (*customStore) NoteLeaf(multihash.Multihash, []byte) error { return nil }
func (*customStore) LookupsPerSnapshot() int                    { return 1 }
func (*customStore) SnapshotIndex(context.Context) (*packs.IndexSnapshot, error) {
	return new(packs.IndexSnapshot), nil
}

func (*customStore) Losses() packs.Losses                          { return packs.Losses{} }
func (*customStore) Intact() bool                                  { return true }
func (*customStore) MarkMissing(uint64, multihash.Multihash) error { return nil }
func (*customStore) doubt() error                                  { return nil }
func (*customStore) mayMissBlocks() (bool, error)                  { return false, nil }

func (s *customStore) Generation() uint32                     { return s.generation.Load() }
func (s *customStore) NextGeneration() (uint32, error)        { return s.generation.Add(1), nil }
func (*customStore) allowsRemoval(r gcRound) bool             { return r.settled() }
func (*customStore) atRisk(multihash.Multihash, gcRound) bool { return true }

func (*customStore) freeSpace(v disk.Space) (int64, int64, error) { return v.Free, 0, nil }
func (*customStore) Capacity() (int64, bool)                      { return 0, false }
func (*customStore) adopted() *blocks.AdoptedRepos                { return nil }
func (*customStore) newMaintainer(c collector, _ *slog.Logger) Maintainer {
	return &customMaintainer{collector: c}
}
func (*customStore) Close() error { return nil }

// customMaintainer is the Maintainer of a customStore. It only collects garbage, on request.
type customMaintainer struct {
	collector
	hooks atomic.Pointer[MaintenanceHooks] // nil before Serve
}

// Serve only keeps the hooks for Collect.
func (m *customMaintainer) Serve(_ context.Context, hooks MaintenanceHooks) error {
	m.hooks.Store(&hooks)
	return nil
}

// Collect waits longer for earlier requests than with packs, because it must refuse while they run.
func (m *customMaintainer) Collect(ctx context.Context, removed RemovedFunc) error {
	if hooks := m.hooks.Load(); hooks != nil {
		hooks.EndPausedUploads(ctx)
	}
	return m.collect(ctx, 30*m.pins.guard.requestWait, func(r gcRound) error {
		w, g, err := m.mark(ctx, r)
		if err != nil {
			return err
		}
		w.close()
		if err := m.sweepListed(ctx, g, removed); err != nil {
			return err
		}
		return m.reclaim(ctx)
	})
}

func (*customMaintainer) Erase(context.Context, RemovedFunc) (packs.Erasure, error) {
	return packs.Erasure{}, errors.New("the blocks are in a store of kubo's, which cannot be " +
		"rewritten: ipfs.Datastore.Spec is set")
}

func (*customMaintainer) Verify(context.Context, bool, bool, func(Verification)) error {
	return errors.New("the blocks are in a store of kubo's, which cannot be checked: " +
		"ipfs.Datastore.Spec is set")
}

func (*customMaintainer) WatchFreeSpace(context.Context, func()) error { return nil }
func (*customMaintainer) Limit(blocks.Limits)                          {}
func (*customMaintainer) Space() (Space, error)                        { return Space{}, nil }
func (*customMaintainer) NearlyFull() (bool, error)                    { return false, nil }
func (*customMaintainer) Release(cid.Cid, uint64)                      {}
func (*customMaintainer) Garbage() uint64                              { return 0 }
func (*customMaintainer) UnmeasuredAge() time.Duration                 { return 0 }
func (*customMaintainer) FindLost()                                    {}
func (*customMaintainer) FindAbsent(context.Context) error             { return nil }
func (*customMaintainer) Reachable() error                             { return nil }

func (*customMaintainer) MissingBytes(context.Context, []clusterapi.Pin) (uint64, bool, error) {
	return 0, false, nil
}

func (*customMaintainer) CheckPins(context.Context, func(context.Context) error) error {
	return nil
}
