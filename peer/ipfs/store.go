package ipfs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// blockStore is the metadata of a node's blocks, which kubo's blockstore does not offer. packStore
// and customStore implement it. Package packs documents the exported methods.
type blockStore interface {
	blockIndex
	lossTracker
	generations
	// freeSpace returns the bytes that pins may still take on a volume, and those of cached blocks.
	freeSpace(volume disk.Space) (free, cached int64, err error)
	// Capacity returns the limit of a store that is larger than its disk.
	Capacity() (bytes int64, ok bool)
	adopted() *blocks.AdoptedRepos
	newMaintainer(collector, *slog.Logger) Maintainer
	Close() error
}

// blockIndex describes blocks without reading them. After packs.ErrNotFound the node's blockstore
// may still have the block.
type blockIndex interface {
	Stored(multihash.Multihash) (size int, err error)
	Keep(multihash.Multihash) (leaf bool, err error)
	IsLeaf(cid.Cid) bool
	NoteLeaf(hash multihash.Multihash, data []byte) error
	SnapshotIndex(context.Context) (*packs.IndexSnapshot, error)
	LookupsPerSnapshot() int
}

// lossTracker knows whether the store has lost blocks.
type lossTracker interface {
	Losses() packs.Losses
	Intact() bool
	MarkMissing(codec uint64, hash multihash.Multihash) error
	// doubt returns the reason why the blocks that are only in cold packs do not count, or nil.
	doubt() error
	// mayMissBlocks reports whether lost blocks are still unrecorded or unrepaired.
	mayMissBlocks() (bool, error)
}

// generations orders the uses of blocks, so that a removal spares those of running requests.
type generations interface {
	Generation() uint32
	NextGeneration() (uint32, error)
	// allowsRemoval reports whether a round can remove blocks without harm to earlier requests.
	allowsRemoval(gcRound) bool
	// atRisk reports whether a round may be removing a block.
	atRisk(multihash.Multihash, gcRound) bool
}

// packStore is the default blockStore.
type packStore struct{ *blocks.Store }

func (s packStore) mayMissBlocks() (bool, error) {
	untrusted, err := s.Untrusted() // first, because its losses then become missing blocks
	return untrusted || s.Stats().Missing > 0 || s.HasAbsent(), err
}

func (s packStore) doubt() error {
	if status := s.Tier().Status(); status.Doubt != nil && s.Stats().Cold > 0 {
		return fmt.Errorf("%w: %s", packs.ErrCannotRead, status.Doubt.Error())
	}
	return nil
}

func (packStore) allowsRemoval(gcRound) bool { return true }

func (s packStore) atRisk(hash multihash.Multihash, r gcRound) bool {
	unused, err := s.UnusedSince(hash, r.before)
	if errors.Is(err, packs.ErrNotFound) {
		return s.Migrating()
	}
	return unused || err != nil
}

func (s packStore) freeSpace(disk.Space) (free, cached int64, err error) {
	free, err = s.FreeSpace()
	return free, s.Stats().Cached, err
}

func (s packStore) adopted() *blocks.AdoptedRepos { return s.Adopted }

func (s packStore) newMaintainer(c collector, log *slog.Logger) Maintainer {
	return &packMaintainer{collector: c, store: s.Store, log: log,
		garbage: garbageTracker{table: c.pins.pinner.table}}
}
