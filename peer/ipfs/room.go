package ipfs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// emptySearch records a search that found almost no unreferenced blocks. The search is repeated
// when the store or the pins have changed, and otherwise at growing intervals, because it reads
// every pinned directory. Blocks of unfinished uploads or pins are found only by a later search.
type emptySearch struct {
	at      time.Time
	kept    int64
	pins    uint64 // the number of removed pins at the search
	all     bool   // recent blocks were eligible too
	repeats int    // the number of empty searches in a row before this one
}

const (
	minSearchPause = 10 * time.Second
	maxSearchPause = time.Hour
	// keepFor is the minimum lifetime of unreferenced blocks, unless there is no room at all. A client
	// may add content first and pin it afterwards.
	keepFor = time.Hour
)

// ages has two generations with the times at which they began, at least keepFor apart.
type ages struct {
	old, young uint32
	since      time.Time // when young began
}

// note is called with a generation that begins now. It returns one that began keepFor ago or
// earlier.
func (a *ages) note(now time.Time, generation uint32) uint32 {
	if now.Sub(a.since) >= keepFor {
		a.old = a.young
		a.young = generation
		a.since = now
	}
	return a.old
}

// makeRoom removes unreferenced blocks when pins and files have nearly filled the space. Cached
// blocks count as free, because the store evicts them automatically.
func (k *packKeeper) makeRoom(ctx context.Context, dropUnwanted func(context.Context) error) error {
	k.growth.note(time.Now(), k.store.Stats().Kept)
	lack, err := k.store.Shortage()
	if err != nil {
		return err
	}
	if k.store.Relief.Wanted() { // one write may need more than the room that counts as enough
		lack.Least = max(lack.Least, 1)
		lack.Most = max(lack.Most, 1)
	}
	short := lack.Least
	if short <= 0 {
		return nil
	}
	now := emptySearch{at: time.Now(), kept: k.store.Stats().Kept,
		pins: k.pins.pinner.table.removed.Load(),
		all:  lack.Full || k.store.Relief.Wanted()}
	last := k.emptySearch
	unchanged := now.pins == last.pins && now.kept < last.kept+short/2 && (last.all || !now.all)
	if !last.at.IsZero() && unchanged {
		if now.at.Sub(last.at) < syncs.Backoff(minSearchPause, maxSearchPause, last.repeats) {
			return nil
		}
		now.repeats = last.repeats + 1
	}
	if err := dropUnwanted(ctx); err != nil {
		return fmt.Errorf("compare the pins: %w", err)
	}
	began := time.Now()
	freed, err := k.free(ctx, lack.Most, now.all)
	if err != nil {
		return err
	}
	if freed > 0 {
		k.log.Info("removed unreferenced blocks", "freed", freed, "wanted", short, "took",
			time.Since(began))
	}
	k.emptySearch = now
	if freed >= short/2 {
		k.emptySearch = emptySearch{}
	}
	return nil
}

// free removes the oldest unreferenced blocks until the given bytes are free, and returns the
// number of freed bytes. Unless all is true, it keeps recent blocks.
func (k *packKeeper) free(ctx context.Context, bytes int64, all bool) (freed int64, err error) {
	err = k.tidyAnd(ctx, func(g packs.Garbage) (err error) {
		if old := k.ages.note(time.Now(), g.Before); !all {
			g.Before = min(g.Before, old)
		}
		freed, err = k.store.Free(ctx, g, bytes)
		return err
	})
	return freed, err
}

// CheckPins finds missing blocks of pins and files after the index was built anew. Serve calls it.
func (k *packKeeper) CheckPins(ctx context.Context,
	dropUnwanted func(context.Context) error) error {
	doubtful, err := k.store.Untrusted()
	if err != nil || !doubtful || !k.checking.due() {
		return err
	}
	err = dropUnwanted(ctx)
	if errors.Is(err, consensus.ErrNotMember) {
		return nil // a new peer waits for its cluster
	}
	if err == nil {
		_, err = k.findLost(ctx)
	}
	if err != nil {
		k.checking.failed()
		return fmt.Errorf("look for lost blocks of pins: %w", err)
	}
	return k.store.MarkTrusted()
}
