package ipfs

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Holders are chosen by the space that members need, so a member must know how much of its store is
// garbage. Only a walk over all its pins can tell, because pins share blocks.

const (
	// A walk is due when the released copies, or the growth of the store, reach these shares of the
	// space. Both are below the band within which members count as level.
	releasedShare = 0.005
	growthShare   = 0.03
	// maxReleased and releasedFor bound the number and the age of released copies.
	maxReleased = 1 << 17
	releasedFor = time.Hour
	// walkShare is the least pause after a walk, as a multiple of its duration.
	walkShare = 20
	// A running upload protects all blocks of its generation. A release of so many bytes therefore
	// begins a new one, though not more often than this.
	generationBytes = 1 << 20
	generationPause = 100 * time.Millisecond
)

// garbage estimates the kept blocks that nothing needs.
type garbage struct {
	mu       sync.Mutex
	found    int64          // bytes, at the last walk
	released []releasedCopy // since then, oldest first
	bytes    int64          // of those, unless other pins share their blocks
	since    time.Time      // of the first one
	// recent is the bytes released since the generation that a release began at renewed.
	recent  int64
	renewed time.Time

	// These describe the last walk.
	kept    atomic.Int64  // without the blocks of running uploads
	removed atomic.Uint64 // the number of removed pins
	next    time.Time     // only the goroutine that frees space uses it
}

// releasedCopy is a pin that other members have taken over.
type releasedCopy struct {
	root       cid.Cid
	bytes      int64
	generation uint32 // of the release
}

// Release notes that other members hold a pin of about so many bytes, which this node has unpinned.
// Unlike other unreferenced blocks, its blocks are removed before their space is needed.
func (k *Keeper) Release(root cid.Cid, bytes uint64) {
	if k.store == nil || !k.garbage.add(releasedCopy{root, int64(bytes), k.store.Generation()}) {
		return
	}
	if _, err := k.pins.guard.next(); err != nil {
		k.log.Warn("cannot begin a generation of blocks", "error", err)
	}
}

// add reports whether a new generation is due.
func (g *garbage) add(c releasedCopy) (renew bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.released) == 0 {
		g.since = time.Now()
	}
	if len(g.released) < maxReleased { // the others are found as garbage
		g.released = append(g.released, c)
		g.bytes += c.bytes
	}
	g.recent += c.bytes
	if g.recent < generationBytes || time.Since(g.renewed) < generationPause {
		return false
	}
	g.recent, g.renewed = 0, time.Now()
	return true
}

// Garbage estimates the bytes that would be freed if space were needed, besides cached blocks.
func (k *Keeper) Garbage() uint64 {
	g := &k.garbage
	g.mu.Lock()
	defer g.mu.Unlock()
	return uint64(g.found + g.bytes)
}

// releasedBefore returns the copies that were released before a generation.
func (g *garbage) releasedBefore(generation uint32) (roots []cid.Cid) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.released {
		if c.generation < generation {
			roots = append(roots, c.root)
		}
	}
	return roots
}

// releasesDue reports whether the released copies are worth a walk.
func (g *garbage) releasesDue(space float64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return float64(g.bytes) > releasedShare*space || len(g.released) >= maxReleased ||
		len(g.released) > 0 && time.Since(g.since) > releasedFor
}

// walked stores the result of a walk, which has removed the copies released before a generation.
func (g *garbage) walked(found int64, generation uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.found = found
	g.since = time.Now()
	g.released = slices.DeleteFunc(g.released, func(c releasedCopy) bool {
		if c.generation < generation {
			g.bytes -= c.bytes
		}
		return c.generation < generation
	})
}

// tidy removes released copies and measures the other garbage, if that is due.
func (k *Keeper) tidy(ctx context.Context, u Upkeep) error {
	due, err := k.tidyIsDue(u.Shared(ctx))
	if err != nil || !due {
		return err
	}
	began := time.Now()
	defer func() { k.garbage.next = time.Now().Add(walkShare * time.Since(began)) }()
	if err := u.DropUnwanted(ctx); err != nil {
		return fmt.Errorf("compare the pins: %w", err)
	}
	return k.tidyAnd(ctx, func(packs.Garbage) error { return nil })
}

func (k *Keeper) tidyIsDue(shared bool) (bool, error) {
	g := &k.garbage
	if time.Now().Before(g.next) {
		return false, nil
	}
	room, err := k.store.Room()
	if err != nil {
		return false, err
	}
	kept := k.store.Stats().Kept
	space := float64(room + kept)
	if g.releasesDue(space) {
		return true, nil
	}
	changed := float64(kept-g.kept.Load()) > growthShare*space ||
		k.pins.pinner.table.removed.Load() != g.removed.Load()
	return shared && changed && float64(kept) > growthShare*space, nil
}
