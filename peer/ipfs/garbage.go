package ipfs

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Holders are chosen by the space that members need, so a member must know how much of its store is
// garbage. Only a walk over all its pins can tell, because pins share blocks.

const (
	// A walk is due when the released copies or the removed pins, or the growth of the store, reach
	// these shares of the space. Both are below the band within which members count as balanced.
	releasedShare = 0.005
	growthShare   = 0.03
	// maxReleased and maxReleasedAge bound the number and the age of released copies.
	maxReleased    = 1 << 17
	maxReleasedAge = time.Hour
	// maxFoundBlocks bounds the unreferenced blocks that stay in memory after a walk, at about 50 MiB.
	// MissingBytes takes the others for needed ones, and so may be too low.
	maxFoundBlocks = 1 << 22
	// unknownSize stands for the size of a released copy that has none. It makes a walk due.
	unknownSize = 1 << 40
	// walkShare is the least pause after a walk, as a multiple of its duration.
	walkShare = 20
	// A running upload protects all blocks of its generation. A release of so many bytes therefore
	// begins a new one, though not more often than this.
	generationBytes = 1 << 20
	generationPause = 100 * time.Millisecond
)

// garbageTracker has the last measurement of unreferenced blocks, and knows when it is outdated.
type garbageTracker struct {
	table *pinTable

	mu            sync.Mutex
	found         foundGarbage
	atLastWalk    pinCounts // at the beginning of the last walk
	atCurrentWalk pinCounts // at the beginning of the current one
	space         float64   // bytes, at the last check
	shared        bool      // see MaintenanceHooks

	released      []releasedCopy // since the last walk, oldest first
	releasedBytes int64          // what their removal frees, if they share no blocks
	// recentBytes is the bytes released since the generation that a release began at renewed.
	recentBytes int64
	renewed     time.Time

	kept atomic.Int64 // bytes after the last walk, without the blocks of running uploads
	next time.Time    // the earliest time of the next walk; only updateGarbage uses it
}

// foundGarbage is the unreferenced blocks that a walk has found but not removed.
type foundGarbage struct {
	bytes      int64
	blocks     *blockSet // may be nil if there are none
	generation uint32    // they were last needed before it
}

// pinCounts counts the changes of the local pins until a time.
type pinCounts struct {
	added        uint64
	removedBytes uint64 // see unpinnedBytes
	at           time.Time
}

// releasedCopy is a pin that other members have taken over.
type releasedCopy struct {
	root       cid.Cid
	bytes      int64
	generation uint32 // of the release
	at         time.Time
}

// Release notes that other members hold a pin of about so many bytes, which this node has unpinned;
// 0: unknown. Unlike other unreferenced blocks, its blocks are removed before their space is
// needed. The bytes only decide how soon that happens.
func (m *packMaintainer) Release(root cid.Cid, bytes uint64) {
	size := cmp.Or(int64(bytes), unknownSize)
	if !m.garbage.add(releasedCopy{root, size, m.store.Generation(), time.Now()}) {
		return
	}
	if _, err := m.store.NextGeneration(); err != nil {
		m.log.Warn("cannot begin a generation of blocks", "error", err)
	}
}

// add reports whether a new generation is due.
func (g *garbageTracker) add(c releasedCopy) (renew bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.released) < maxReleased { // the others are found as garbage
		g.released = append(g.released, c)
		g.releasedBytes += c.bytes
	}
	g.recentBytes += c.bytes
	if g.recentBytes < generationBytes || time.Since(g.renewed) < generationPause {
		return false
	}
	g.recentBytes, g.renewed = 0, time.Now()
	return true
}

// Garbage returns the bytes of unreferenced blocks that the last walk has found. They are freed
// when space is needed. Pins that were removed since then count as used.
func (m *packMaintainer) Garbage() uint64 {
	g := &m.garbage
	g.mu.Lock()
	defer g.mu.Unlock()
	return uint64(g.found.bytes)
}

// UnmeasuredAge returns the age of the oldest change that Garbage may not include. It is 0 if all
// such changes are too small to matter. Otherwise a walk is due.
func (m *packMaintainer) UnmeasuredAge() time.Duration {
	since, outdated := m.garbage.outdated(m.store.Stats().Held())
	if !outdated {
		return 0
	}
	return time.Since(since)
}

// outdated reports whether a walk is needed, and since when changes are not measured.
func (g *garbageTracker) outdated(kept int64) (since time.Time, _ bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	since = g.atLastWalk.at
	if g.space == 0 { // the peer has just started
		return since, kept > 0
	}
	if float64(g.releasedBytes) > releasedShare*g.space || len(g.released) >= maxReleased {
		if first := g.released[0].at; first.Before(since) { // a running upload has protected it
			since = first
		}
		return since, true
	}
	matters := func(bytes int64) bool { return g.shared && float64(bytes) > growthShare*g.space }
	removed, partial := g.table.unpinned.total()
	manyRemovals := partial || float64(removed-g.atLastWalk.removedBytes) > releasedShare*g.space
	return since, matters(kept-g.kept.Load()) || matters(kept) && manyRemovals ||
		matters(g.found.bytes) && g.table.added.Load() != g.atLastWalk.added // they may need the garbage
}

// beginWalk returns the copies that were released before a generation. The caller removes at least
// those, and then measures.
func (g *garbageTracker) beginWalk(generation uint32) (roots []cid.Cid) {
	g.mu.Lock()
	defer g.mu.Unlock()
	removed, _ := g.table.unpinned.total() // the others count toward the next walk
	g.atCurrentWalk = pinCounts{g.table.added.Load(), removed, time.Now()}
	for _, c := range g.released {
		if c.generation < generation {
			roots = append(roots, c.root)
		}
	}
	return roots
}

// endWalk stores the result of a walk, which has removed the copies released before its generation.
func (g *garbageTracker) endWalk(found foundGarbage) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.found, g.atLastWalk = found, g.atCurrentWalk
	g.released = slices.DeleteFunc(g.released, func(c releasedCopy) bool {
		if c.generation < found.generation {
			g.releasedBytes -= c.bytes
		}
		return c.generation < found.generation
	})
}

// overdue reports whether a released copy has waited too long for a walk.
func (g *garbageTracker) overdue() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.released) > 0 && time.Since(g.released[0].at) > maxReleasedAge &&
		time.Since(g.atLastWalk.at) > maxReleasedAge
}

// updateGarbage removes released copies and measures the other garbage, if that is due.
func (m *packMaintainer) updateGarbage(ctx context.Context, u MaintenanceHooks) error {
	shared := u.Shared(ctx)
	if shared {
		m.pins.weighRemovals(ctx)
	}
	if time.Now().Before(m.garbage.next) { // the last walk may have failed
		loops.Of(ctx).Skip()
	}
	due, err := m.garbageWalkDue(shared)
	if err != nil || !due {
		return err
	}
	began := time.Now()
	defer func() { m.garbage.next = time.Now().Add(walkShare * time.Since(began)) }()
	if err := m.prepareWalk(ctx, u.DropUnwanted); err != nil {
		return err
	}
	return m.removeReleasedAndSweep(ctx, func(packs.Garbage) error { return nil })
}

func (m *packMaintainer) garbageWalkDue(shared bool) (bool, error) {
	g := &m.garbage
	free, err := m.store.FreeSpace()
	if err != nil {
		return false, err
	}
	kept := m.store.Stats().Held()
	g.mu.Lock()
	g.space, g.shared = float64(free+kept), shared
	g.mu.Unlock()
	_, outdated := g.outdated(kept)
	return !time.Now().Before(g.next) && (outdated || g.overdue()), nil
}
