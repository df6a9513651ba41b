package ipfs

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// repairWorkers is the number of damaged blocks that are fetched concurrently.
	repairWorkers = 16
	// repairTimeout bounds the wait for one block.
	repairTimeout = 20 * time.Second
)

// repairBatch bounds the number of blocks that are listed for a repair at a time.
const repairBatch = 4096

// retrySchedule delays a task of the maintainer after each failure, by up to an hour.
type retrySchedule struct {
	failures int // in a row
	next     time.Time
}

func (s *retrySchedule) due() bool { return !time.Now().Before(s.next) }

func (s *retrySchedule) failed() {
	s.next = time.Now().Add(syncs.Backoff(checkEvery, time.Hour, s.failures))
	s.failures++
}

// repairState is the result of the last attempt to fetch damaged blocks.
type repairState struct {
	retrySchedule
	left int64 // blocks that no peer could supply
	// after is the last hash of a full batch. The next batch begins there, so that blocks that nobody
	// has do not keep the later ones waiting.
	after multihash.Multihash
}

// nextBatch lists up to size missing blocks. Successive calls cycle through all of them.
func (r *repairState) nextBatch(store *packs.Store, size int) ([]packs.MissingBlock, error) {
	batch, err := store.Missing(r.after, size)
	if err == nil && len(batch) == 0 && r.after != nil {
		batch, err = store.Missing(nil, size)
	}
	r.after = nil
	if len(batch) == size {
		r.after = batch[size-1].Hash
	}
	return batch, err
}

// repair fetches damaged and lost blocks again, from members first. If no peer sends a block,
// repair forgets it unless a pin needs it. An add may have left it, for example. The delay between
// attempts grows until new damage is found.
func (m *packMaintainer) repair(ctx context.Context) error {
	last := &m.repairs
	missing := m.store.Stats().Missing
	if missing == 0 {
		return nil
	}
	if missing <= last.left && !last.due() && !m.urgent.Swap(false) {
		loops.Of(ctx).Skip()
		return nil
	}
	repaired, err := m.fetchBatches(ctx)
	last.left = m.store.Stats().Missing
	if repaired > 0 {
		m.log.Info("fetched damaged blocks again", "blocks", repaired, "left", last.left)
		last.retrySchedule = retrySchedule{}
		return err
	}
	first := last.failures == 0
	last.failed()
	if err != nil {
		return err
	}
	err = m.forgetUnreferenced(ctx)
	last.left = m.store.Stats().Missing
	if err == nil && first && last.left > 0 {
		m.log.Error("pinned blocks are damaged here and no other peer sends them", "blocks", last.left)
	}
	return err
}

// fetchBatches fetches one batch of missing blocks after the other, while they make progress.
func (m *packMaintainer) fetchBatches(ctx context.Context) (repaired int64, err error) {
	before := m.store.Stats().Repaired
	for {
		err := m.fetchMissing(ctx)
		now := m.store.Stats().Repaired - before
		if err != nil || now == repaired {
			return now, err
		}
		repaired = now
		loops.Of(ctx).Advance()
	}
}

// fetchMissing fetches a batch of blocks from other nodes. A block may be private, so no gateway
// is asked. The fetch of a damaged public pin asks them later.
func (m *packMaintainer) fetchMissing(ctx context.Context) error {
	wanted, err := m.repairs.nextBatch(m.store.Store, repairBatch)
	if err != nil {
		return err
	}
	g, fetching := errgroup.WithContext(exchange.WithoutGateways(ctx))
	g.SetLimit(repairWorkers)
	var hashing blockhash.Group
	for _, b := range wanted {
		g.Go(func() error {
			if _, err := m.store.Store.Stored(b.Hash); err == nil { // the fetch of its pin was faster
				return nil
			}
			ctx, leave := hashing.Join(fetching)
			defer leave()
			ctx, cancel := context.WithTimeout(ctx, repairTimeout)
			defer cancel()
			block, err := m.node.Exchange.GetBlock(ctx, cid.NewCidV1(b.Codec, b.Hash))
			if err != nil {
				return fetching.Err()
			}
			return m.node.Blockstore.Put(fetching, block)
		})
	}
	return g.Wait()
}

// forgetUnreferenced forgets the missing blocks unless a pin, file or running upload needs them.
func (m *packMaintainer) forgetUnreferenced(ctx context.Context) error {
	r, err := m.pins.guard.begin(ctx, 0)
	if err != nil {
		return err
	}
	needed, err := m.findLost(ctx)
	if err != nil {
		return fmt.Errorf("find out which missing blocks are needed: %w", err)
	}
	return m.store.ForgetMissing(packs.Garbage{Before: r.before,
		Spared: func(hash multihash.Multihash) bool {
			return needed.has(hash) && !dags.IsInline(cid.NewCidV1(cid.Raw, hash))
		}})
}
