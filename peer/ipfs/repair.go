package ipfs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/blockhash"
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

// repairBatch bounds the number of blocks repaired in one run.
const repairBatch = 4096

// retrySchedule delays a task of the keeper after each failure, by up to an hour.
type retrySchedule struct {
	failures int // in a row
	next     time.Time
}

func (s *retrySchedule) due() bool { return !time.Now().Before(s.next) }

func (s *retrySchedule) failed() {
	s.next = time.Now().Add(syncs.Backoff(checkEvery, time.Hour, s.failures))
	s.failures++
}

// repairs is the result of the last attempt.
type repairs struct {
	retrySchedule
	left int64 // blocks that no peer could supply
}

// repair fetches damaged and lost blocks again, from members first. If no peer sends a block,
// repair forgets it unless a pin needs it. An add may have left it, for example. The delay between
// attempts grows until new damage is found.
func (k *Keeper) repair(ctx context.Context) error {
	last := &k.repairs
	missing := k.store.Stats().Missing
	if missing == 0 || missing <= last.left && !last.due() && !k.urgent.Swap(false) {
		return nil
	}
	before := last.left
	err := k.fetchMissing(ctx)
	last.left = k.store.Stats().Missing
	if repaired := missing - last.left; repaired > 0 {
		k.log.Info("fetched damaged blocks again", "blocks", repaired, "left", last.left)
		last.retrySchedule = retrySchedule{}
		return err
	}
	first := last.failures == 0
	last.failed()
	if err != nil {
		return err
	}
	err = k.forgetUnreferenced(ctx)
	last.left = k.store.Stats().Missing
	if err == nil && first && last.left > 0 {
		k.log.Error("pinned blocks are damaged here and no other peer sends them", "blocks", last.left)
	}
	if last.left > 0 && (first || last.left != before) {
		err = errors.Join(err, k.pins.FindDamaged(ctx, func(cid.Cid) {}))
	}
	return err
}

// fetchMissing fetches the missing blocks from other nodes. A block may be private, so no gateway
// is asked. The fetch of a damaged public pin asks them later.
func (k *Keeper) fetchMissing(ctx context.Context) error {
	wanted, err := k.store.Missing(repairBatch)
	if err != nil {
		return err
	}
	g, fetching := errgroup.WithContext(exchange.WithoutGateways(ctx))
	g.SetLimit(repairWorkers)
	var hashing blockhash.Group
	for _, b := range wanted {
		g.Go(func() error {
			ctx, leave := hashing.Join(fetching)
			defer leave()
			ctx, cancel := context.WithTimeout(ctx, repairTimeout)
			defer cancel()
			block, err := k.node.Exchange.GetBlock(ctx, cid.NewCidV1(b.Codec, b.Hash))
			if err != nil {
				return fetching.Err()
			}
			return k.node.Blockstore.Put(fetching, block)
		})
	}
	return g.Wait()
}

// forgetUnreferenced forgets the missing blocks unless a pin, file or running upload needs them.
func (k *Keeper) forgetUnreferenced(ctx context.Context) error {
	r, err := k.pins.guard.begin(ctx, 0)
	if err != nil {
		return err
	}
	needed, err := k.findLost(ctx)
	if err != nil {
		return fmt.Errorf("find out which missing blocks are needed: %w", err)
	}
	return k.store.ForgetMissing(packs.Garbage{Before: r.before,
		Spared: func(hash multihash.Multihash) bool {
			return needed.has(hash) && !dags.IsInline(cid.NewCidV1(cid.Raw, hash))
		}})
}

// WhenDamaged sets the function that fetches a damaged pin again. Call it before any other use.
func (p *LocalPins) WhenDamaged(refetch func(cid.Cid)) { p.refetch = refetch }

// FindDamaged calls found for each local pin that lacks a block. Has returns false for it until it
// is pinned again. It stays in the table, so that collections keep its other blocks.
func (p *LocalPins) FindDamaged(ctx context.Context, found func(cid.Cid)) error {
	whole := p.newVisits() // roots of complete subtrees
	defer whole.Close()
	return p.Each(ctx, func(root cid.Cid, mode api.IPFSPinStatus) error {
		err := p.checkStored(ctx, root, mode, whole)
		if !ipld.IsNotFound(err) {
			return err
		}
		if _, known := p.damaged.Swap(root, true); !known && p.refetch != nil {
			p.refetch(root)
		}
		found(root)
		return nil
	})
}

// checkStored returns nil if all blocks of a local pin are stored. It skips the subtrees in whole,
// and adds those of a complete pin.
func (p *LocalPins) checkStored(ctx context.Context, root cid.Cid, mode api.IPFSPinStatus,
	whole *dags.Visits) error {
	seen := p.newVisits()
	defer seen.Close()
	all := func(cid.Cid) bool { return true }
	err := dags.Walk(ctx, root, all, func(c cid.Cid) ([]cid.Cid, error) {
		if c.Type() == cid.Raw || mode == api.IPFSPinStatusDirect {
			_, err := p.node.Blockstore.GetSize(ctx, c)
			return nil, err
		}
		if known, err := whole.Has(c); known || err != nil {
			return nil, err
		}
		if added, err := seen.Add(c); !added {
			return nil, err
		}
		node, err := p.local.Get(ctx, c)
		if err != nil {
			return nil, err
		}
		return dags.Links(node), nil
	})
	if err != nil {
		return err
	}
	return whole.AddAll(seen)
}
