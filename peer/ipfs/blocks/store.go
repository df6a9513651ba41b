package blocks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"syscall"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blockfiles"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Dir is the store's directory in the node's repository.
const Dir = "packs"

// Options configure a Store.
type Options struct {
	Repo     string // the node's repository
	Limits   Limits
	PinFiles packs.PinFiles
	Logger   *slog.Logger
	Volume   *disk.Volume // may be nil
	// Cold names the place of cold packs, or is nil. Open sets DiskFree, and a missing PackSize.
	Cold *packs.ColdOptions
	// OnPutError receives the error and the context of a failed put. May be nil.
	OnPutError func(context.Context, error) error
}

// Store keeps blocks under the keys of kubo's blockstore. Its methods may be called from any
// goroutine.
type Store struct {
	*packs.Store
	Adopted    *AdoptedRepos
	Waiters    SpaceWaiters // for writers of kept blocks
	space      *spaceLimiter
	onPutError func(context.Context, error) error
	migration  *blockfiles.Migration // nil when everything is in packs
}

var (
	_ datastore.Batching            = (*Store)(nil)
	_ datastore.GCDatastore         = (*Store)(nil)
	_ datastore.PersistentDatastore = (*Store)(nil)
)

// Open opens the blocks of a repository, and creates missing files.
func Open(o Options) (*Store, error) {
	s := &Store{space: newSpaceLimiter(o), onPutError: o.OnPutError}
	var err error
	s.Store, err = packs.Open(packs.Options{
		Dir: filepath.Join(o.Repo, Dir), Logger: o.Logger, Admit: s.space.admit, Volume: o.Volume,
		PinFiles: o.PinFiles, Cold: s.space.coldOptions(o),
	})
	if err != nil {
		return nil, err
	}
	s.space.store = s.Store
	if volume, err := disk.Measure(s.space.dir); err == nil && volume.Unsized && o.Limits.Max == 0 {
		o.Logger.Warn(unsizedRemedy, "directory", s.space.dir)
	}
	s.migration, err = blockfiles.Migrate(o.Repo, s.Store, o.Logger)
	if err != nil {
		return nil, errors.Join(err, s.Store.Close())
	}
	s.Adopted = openAdopted(o, s.Store)
	return s, nil
}

// Close syncs and closes the store. It may be called twice.
func (s *Store) Close() error {
	return errors.Join(s.migration.Close(), s.Adopted.close(), s.Store.Close())
}

func hashOf(key datastore.Key) (multihash.Multihash, error) {
	raw, err := dshelp.BinaryFromDsKey(key)
	if err != nil {
		return nil, fmt.Errorf("block %s: %w", key, err)
	}
	hash, err := multihash.Cast(raw)
	if err != nil {
		return nil, fmt.Errorf("block %s: %w", key, err)
	}
	return hash, nil
}

// Get returns the block, or datastore.ErrNotFound.
func (s *Store) Get(ctx context.Context, key datastore.Key) ([]byte, error) {
	hash, err := hashOf(key)
	if err != nil {
		return nil, err
	}
	return s.get(ctx, hash)
}

func (s *Store) get(ctx context.Context, hash multihash.Multihash) ([]byte, error) {
	o := optionsOf(ctx)
	get := func(class packs.Class, hash multihash.Multihash) ([]byte, error) {
		return s.Read(ctx, hash, packs.ReadOptions{Class: class, Buffer: o.buffer,
			CacheCold: o.caller.cachesCold(),
			LocalOnly: o.coldFrom == cacheAlone, FromPlace: o.coldFrom == placeAlone})
	}
	data, err := readFromTiers(s, hash, func() ([]byte, error) { return readInClass(ctx, hash, get) },
		s.migration.Get, s.Adopted.get)
	if errors.Is(err, datastore.ErrNotFound) {
		return fromOverflow(ctx, hash)
	}
	return data, err
}

// GetSize returns the block's size, or datastore.ErrNotFound.
func (s *Store) GetSize(ctx context.Context, key datastore.Key) (int, error) {
	hash, err := hashOf(key)
	if err != nil {
		return -1, err
	}
	return s.size(ctx, hash)
}

func (s *Store) size(ctx context.Context, hash multihash.Multihash) (int, error) {
	size, err := readFromTiers(s, hash, func() (int, error) { return readInClass(ctx, hash, s.Size) },
		s.migration.Size, s.Adopted.size)
	if errors.Is(err, datastore.ErrNotFound) {
		data, err := fromOverflow(ctx, hash)
		if err != nil {
			return -1, err
		}
		return len(data), nil
	}
	return size, err
}

// readInClass reads a block in the class of ctx. In a full store, a cached block stays cached for a
// reader, and for a request that has an overflow.
func readInClass[T any](ctx context.Context, hash multihash.Multihash,
	read func(packs.Class, multihash.Multihash) (T, error)) (T, error) {
	v, err := read(classOf(ctx), hash)
	if errors.Is(err, syscall.ENOSPC) &&
		(optionsOf(ctx).caller.onlyReads() || overflowOf(ctx) != nil) {
		return read(packs.Cached, hash)
	}
	return v, err
}

// readFromTiers asks the packs, then the earlier formats and adopted repositories. After each it
// asks the packs again, because the block may migrate meanwhile.
func readFromTiers[T any](s *Store, hash multihash.Multihash, packed func() (T, error),
	older, adopted func(multihash.Multihash) (T, error)) (T, error) {
	migrating := s.migration.Active() // the migration may end right after the first lookup
	v, err := packed()
	if errors.Is(err, packs.ErrNotFound) && migrating {
		v, err = older(hash)
		if errors.Is(err, datastore.ErrNotFound) || !s.migration.Active() {
			v, err = packed()
		}
	}
	if errors.Is(err, packs.ErrNotFound) && s.Adopted.used.Load() {
		v, err = adopted(hash)
		if err != nil {
			v, err = packed()
		}
	}
	if errors.Is(err, packs.ErrNotFound) {
		err = datastore.ErrNotFound
	}
	return v, err
}

// Has reports whether the block is stored locally. For a write with an overflow, a block that must
// stay cached is not: the write would skip it, and pin it in the cache.
func (s *Store) Has(ctx context.Context, key datastore.Key) (bool, error) {
	hash, err := hashOf(key)
	if err != nil {
		return false, err
	}
	return s.has(ctx, hash)
}

func (s *Store) has(ctx context.Context, hash multihash.Multihash) (bool, error) {
	if overflowOf(ctx) != nil {
		has, err := s.has(WithoutOverflow(ctx), hash)
		if errors.Is(err, syscall.ENOSPC) {
			return false, nil
		}
		if has || err != nil {
			return has, err
		}
	}
	_, err := s.size(ctx, hash)
	if errors.Is(err, datastore.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Put stores a block, unless an intact copy exists. With CacheOnly or ForReader it is silently
// dropped when the store is full or read-only.
func (s *Store) Put(ctx context.Context, key datastore.Key, value []byte) error {
	hash, err := hashOf(key)
	if err != nil {
		return err
	}
	return s.put(ctx, classOf(ctx), blockOf(ctx, cid.NewCidV1(cid.Raw, hash), value))
}

// Batch implements datastore.Batching. The node's batches go through Blockstore instead.
func (s *Store) Batch(context.Context) (datastore.Batch, error) {
	return datastore.NewBasicBatch(s), nil
}

func (s *Store) put(ctx context.Context, class packs.Class, all ...packs.Block) error {
	err := s.putOrOverflow(ctx, class, all)
	if err != nil && s.onPutError != nil {
		err = s.onPutError(ctx, err)
	}
	return err
}

func (s *Store) putLocal(ctx context.Context, class packs.Class, all ...packs.Block) error {
	o := optionsOf(ctx)
	err := s.PutUntil(s.whileUploading(ctx), class, all...)
	if errors.Is(err, ErrFull) && o.whenFull == overshoot && s.space.mayOvershoot() {
		err = s.Store.PutUnchecked(class, all...)
	}
	full := errors.Is(err, syscall.ENOSPC)
	if (full || disk.IsReadOnly(err)) && (class == packs.Cached || o.caller.onlyReads()) {
		return nil
	}
	if full && o.whenFull == awaitSpace && s.Waiters.await(ctx) {
		err = s.PutUntil(ctx, class, all...)
	}
	return err
}

// Delete removes a block if it exists.
func (s *Store) Delete(ctx context.Context, key datastore.Key) error {
	hash, err := hashOf(key)
	if err != nil {
		return err
	}
	if err := s.Adopted.refuseDelete(hash); err != nil {
		return err
	}
	if since := optionsOf(ctx).unusedSince; since.isSet {
		return s.migration.Remove(hash, func(hash multihash.Multihash) error {
			return s.DeleteUnused(hash, since.value)
		})
	}
	return s.migration.Remove(hash, s.DeleteCorrupt) // the node's own removals use IfUnusedSince
}

// Sync returns when every block that was put before is on the disk.
func (s *Store) Sync(context.Context, datastore.Key) error {
	return errors.Join(s.Store.Sync(), s.Reachable())
}

// CollectGarbage frees the space of removed blocks.
func (s *Store) CollectGarbage(ctx context.Context) error {
	_, err := s.Reclaim(ctx, packs.SweptWaste)
	return err
}

// Migrating reports whether some blocks are still in an earlier format, which Sweep does not see.
func (s *Store) Migrating() bool { return s.migration.Active() }

// DiskUsage returns the size of all blocks, including the cold ones.
func (s *Store) DiskUsage(ctx context.Context) (uint64, error) {
	older, err := s.migration.Usage(ctx)
	if err != nil {
		return 0, err
	}
	stats := s.Stats()
	return uint64(stats.Used()+stats.Cold) + older, nil
}
