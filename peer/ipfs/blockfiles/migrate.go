package blockfiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// bytesPerSecond bounds the pace of the migration.
const bytesPerSecond = 64 << 20

// Migration holds blocks in pre-pack formats until all have been migrated. A nil *Migration has
// none.
type Migration struct {
	from    *store
	to      *packs.Store
	log     *slog.Logger
	stop    context.CancelFunc
	running sync.WaitGroup

	// blockMu is held while a block is migrated or deleted, so that no deleted block returns.
	blockMu sync.Mutex

	empty atomic.Bool // all blocks are migrated
}

// Migrate opens the blocks of earlier formats in a repository, and starts to migrate them.
func Migrate(repo string, to *packs.Store, logger *slog.Logger) (*Migration, error) {
	if exists, err := Exists(repo); !exists || err != nil {
		return nil, err
	}
	from, err := open(repo)
	if err != nil {
		return nil, fmt.Errorf("open blocks of an earlier format: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	m := &Migration{from: from, to: to, log: logger, stop: stop}
	m.running.Go(func() {
		if err := m.migrate(ctx); err != nil && ctx.Err() == nil {
			m.log.Error("blocks of an earlier format stay where they are until the next start", "error", err)
		}
	})
	return m, nil
}

// Close stops the migration. It resumes at the next start.
func (m *Migration) Close() error {
	if m == nil {
		return nil
	}
	m.stop()
	m.running.Wait()
	return m.from.Close()
}

// Active reports whether blocks are left.
func (m *Migration) Active() bool { return m != nil && !m.empty.Load() }

// Get returns a block after checking its hash, because the earlier formats have no checksums.
func (m *Migration) Get(hash multihash.Multihash) ([]byte, error) {
	data, err := m.from.Get(context.Background(), dshelp.MultihashToDsKey(hash))
	if err != nil {
		return nil, err
	}
	return data, Check(hash, data)
}

// Size returns the size of a block.
func (m *Migration) Size(hash multihash.Multihash) (int, error) {
	return m.from.GetSize(context.Background(), dshelp.MultihashToDsKey(hash))
}

// Remove deletes a block here and in the packs.
func (m *Migration) Remove(hash multihash.Multihash, packed func(multihash.Multihash) error) error {
	if !m.Active() {
		return packed(hash)
	}
	m.blockMu.Lock()
	defer m.blockMu.Unlock()
	err := m.from.Delete(context.Background(), dshelp.MultihashToDsKey(hash))
	return errors.Join(m.unlessFinished(err), packed(hash))
}

// Each calls f for the blocks that are not migrated yet, with their sizes.
func (m *Migration) Each(ctx context.Context, f func(key datastore.Key, size int) error) error {
	return m.unlessFinished(m.from.Each(ctx, f))
}

// Usage returns the disk usage in bytes.
func (m *Migration) Usage(ctx context.Context) (uint64, error) {
	if !m.Active() {
		return 0, nil
	}
	usage, err := m.from.DiskUsage(ctx)
	return usage, m.unlessFinished(err)
}

// unlessFinished returns an error of the earlier store, or nil if the migration has emptied and
// closed that store meanwhile.
func (m *Migration) unlessFinished(err error) error {
	if errors.Is(err, errClosed) && !m.Active() {
		return nil
	}
	return err
}

// migrate stores all blocks in packs, after checking their hashes, and then removes the earlier
// files.
func (m *Migration) migrate(ctx context.Context) error {
	m.log.Info("moving blocks of an earlier format into packs")
	pace := rate.NewLimiter(bytesPerSecond, bytesPerSecond)
	total := 0
	for {
		migrated, err := m.pass(ctx, pace)
		if err != nil {
			return err
		}
		if migrated == 0 {
			break
		}
		total += migrated
	}
	m.empty.Store(true)
	m.log.Info("all blocks are in packs", "moved", total)
	return m.from.Remove()
}

// pass migrates the blocks of one listing and returns their number.
func (m *Migration) pass(ctx context.Context, pace *rate.Limiter) (migrated int, err error) {
	var some []datastore.Key
	err = m.from.Each(ctx, func(key datastore.Key, _ int) error {
		migrated++
		some = append(some, key)
		if len(some) < 256 {
			return nil
		}
		err := m.migrateSome(ctx, pace, some)
		some = nil
		return err
	})
	return migrated, errors.Join(err, m.migrateSome(ctx, pace, some))
}

// migrateSome removes blocks only after they are synced to a pack.
func (m *Migration) migrateSome(ctx context.Context, pace *rate.Limiter,
	some []datastore.Key) error {
	for _, key := range some {
		if err := m.migrateOne(ctx, pace, key); err != nil {
			return fmt.Errorf("migrate block %s: %w", key, err)
		}
	}
	if err := m.to.Sync(); err != nil {
		return err
	}
	for _, key := range some {
		if err := m.from.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// migrateOne stores a block in a pack, unless it was deleted meanwhile. A damaged one is recorded
// as missing.
func (m *Migration) migrateOne(ctx context.Context, pace *rate.Limiter, key datastore.Key) error {
	hash, err := dshelp.DsKeyToMultihash(key)
	if err != nil {
		return err
	}
	size, err := m.copyOne(hash)
	if err != nil {
		return err
	}
	return pace.WaitN(ctx, min(size, bytesPerSecond))
}

// copyOne copies a block into a pack and returns its size.
func (m *Migration) copyOne(hash multihash.Multihash) (size int, err error) {
	m.blockMu.Lock()
	defer m.blockMu.Unlock()
	if _, err := m.Size(hash); errors.Is(err, datastore.ErrNotFound) {
		return 0, nil
	}
	data, err := m.Get(hash)
	if errors.Is(err, datastore.ErrNotFound) {
		m.log.Warn("a block of an earlier format is damaged", "block", hash.B58String())
		return 0, m.to.MarkMissing(cid.Raw, hash)
	}
	if err != nil {
		return 0, err
	}
	return len(data), m.to.Put(packs.Kept, packs.Block{Hash: hash, Codec: cid.Raw, Data: data})
}

// Check returns datastore.ErrNotFound if data does not match the hash.
func Check(hash multihash.Multihash, data []byte) error {
	decoded, err := multihash.Decode(hash)
	if err != nil {
		return err
	}
	sum, err := multihash.Sum(data, decoded.Code, decoded.Length)
	if err != nil {
		return err
	}
	if !bytes.Equal(sum, hash) {
		return datastore.ErrNotFound // a damaged block counts as absent
	}
	return nil
}
