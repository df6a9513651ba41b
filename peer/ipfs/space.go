package ipfs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// emptySearch records a search that found almost no unreferenced blocks. The search is repeated
// when the store has grown or enough pins are gone, and otherwise at growing intervals, because it
// reads every pinned directory. Blocks of unfinished uploads or pins are found only by a later
// search.
type emptySearch struct {
	at      time.Time
	kept    int64
	pins    uint64 // the number of removed pins at the search
	bytes   uint64 // the estimate of their size, see unpinnedBytes
	all     bool   // recent blocks were eligible too
	repeats int    // the number of empty searches in a row before this one
	took    time.Duration
}

// pause returns the time until the search is repeated without a reason. While there is free space,
// such repetitions take only a small share of the processor.
func (s emptySearch) pause() time.Duration {
	pause := syncs.Backoff(minSearchPause, maxSearchPause, s.repeats)
	if s.all {
		return pause
	}
	return min(max(pause, searchPauseFactor*s.took), maxSearchPause)
}

const (
	minSearchPause = 10 * time.Second
	maxSearchPause = time.Hour
	// searchPauseFactor is the least pause after an empty search, as a multiple of its duration.
	searchPauseFactor = 100
	// minGarbageAge is the minimum lifetime of unreferenced blocks, unless there is no free space at
	// all. A client may add content first and pin it afterwards.
	minGarbageAge = time.Hour
)

// generationAges has two generations with the times at which they began, at least minGarbageAge
// apart.
type generationAges struct {
	old, young uint32
	since      time.Time // when young began
}

// note is called with a generation that begins now. It returns one that began minGarbageAge ago or
// earlier.
func (a *generationAges) note(now time.Time, generation uint32) uint32 {
	if now.Sub(a.since) >= minGarbageAge {
		a.old = a.young
		a.young = generation
		a.since = now
	}
	return a.old
}

// endPausedIfFull ends paused uploads if the store has no free space. A new search is then due.
func (m *packMaintainer) endPausedIfFull(ctx context.Context,
	endPaused func(context.Context) bool) {
	shortage, _ := m.store.Shortage() // makeSpace returns the error
	if (shortage.Full || m.store.Waiters.Any()) && endPaused(ctx) {
		m.emptySearch = emptySearch{}
	}
}

// makeSpace removes unreferenced blocks when pins and files have nearly filled the space. Cached
// blocks count as free, because the store evicts them automatically.
func (m *packMaintainer) makeSpace(ctx context.Context,
	dropUnwanted func(context.Context) error) error {
	m.growth.note(time.Now(), m.store.Stats().Held())
	shortage, err := m.store.Shortage()
	if err != nil {
		return err
	}
	if m.store.Waiters.Any() { // one write may need more than the free space that counts as enough
		shortage.Least = max(shortage.Least, 1)
		shortage.Most = max(shortage.Most, 1)
	}
	short := shortage.Least
	if short <= 0 {
		return nil
	}
	now := emptySearch{at: time.Now(), kept: m.store.Stats().Held(),
		pins:  m.pins.pinner.table.removed.Load(),
		bytes: m.pins.weighRemovals(ctx), all: shortage.Full || m.store.Waiters.Any()}
	last := m.emptySearch
	// While there is free space, removals matter only as a share of the store.
	fewRemovals := now.pins == last.pins ||
		!now.all && float64(now.bytes-last.bytes) < releasedShare*float64(now.kept)
	unchanged := fewRemovals && now.kept < last.kept+short/2 && (last.all || !now.all)
	if !last.at.IsZero() && unchanged {
		if now.at.Sub(last.at) < last.pause() {
			return nil
		}
		now.repeats = last.repeats + 1
	}
	if err := m.prepareWalk(ctx, dropUnwanted); err != nil {
		return err
	}
	began := time.Now()
	freed, err := m.free(ctx, shortage.Most, now.all)
	if err != nil {
		return err
	}
	if freed > 0 {
		m.log.Info("removed unreferenced blocks", "freed", freed, "wanted", short, "took",
			time.Since(began))
	}
	now.took = time.Since(began)
	m.emptySearch = now
	if freed >= short/2 {
		m.emptySearch = emptySearch{}
	}
	return nil
}

// prepareWalk removes the unwanted local pins. It fails at once while no walk may run, because the
// removal would then read all pins in vain.
func (m *packMaintainer) prepareWalk(ctx context.Context,
	dropUnwanted func(context.Context) error) error {
	if err := m.pins.mayCollect(); err != nil {
		return err
	}
	if err := dropUnwanted(ctx); err != nil {
		return fmt.Errorf("compare the pins: %w", err)
	}
	return nil
}

// free removes the oldest unreferenced blocks until the given bytes are free, and returns the
// number of freed bytes. Unless all is true, it keeps recent blocks.
func (m *packMaintainer) free(ctx context.Context, bytes int64, all bool) (freed int64, err error) {
	err = m.removeReleasedAndSweep(ctx, func(g packs.Garbage) (err error) {
		if old := m.ages.note(time.Now(), g.Before); !all {
			g.Before = min(g.Before, old)
		}
		freed, err = m.store.Free(ctx, g, bytes)
		return err
	})
	return freed, err
}

// CheckPins finds missing blocks of pins and files after the index was built anew. Serve calls it.
func (m *packMaintainer) CheckPins(ctx context.Context,
	dropUnwanted func(context.Context) error) error {
	doubtful, err := m.store.Untrusted()
	if err != nil || !doubtful {
		return err
	}
	if !m.checkRetry.due() {
		loops.Of(ctx).Skip()
		return nil
	}
	if m.pins.mayCollect() != nil { // dropUnwanted would read all pins in vain
		return nil
	}
	err = dropUnwanted(ctx)
	if errors.Is(err, consensus.ErrNotMember) {
		return nil // a new peer waits for its cluster
	}
	if err == nil {
		_, err = m.findLost(ctx)
	}
	if err != nil {
		m.checkRetry.failed()
		return fmt.Errorf("look for lost blocks of pins: %w", err)
	}
	return m.store.MarkTrusted()
}

const (
	// freeSpaceEvery is the interval between checks for more free space.
	freeSpaceEvery = 10 * time.Second
	// minGain is the smallest increase that counts. Free space varies with other files on the disk.
	minGain = 16 << 20
)

// freeSpaceWatch detects when a pin that did not fit may fit now.
type freeSpaceWatch struct {
	removed uint64 // the number of removed pins at the last gain
	free    int64  // at the last gain
	space   int64  // the lowest sum of free space and kept blocks since the last gain
}

// note reports a gain: pins were removed, the capacity has grown, or there is more free space than
// at the last gain. The last covers blocks that are freed some time after the removal of their
// pins. Freeing the blocks of a pin that did not fit only restores the free space, which is not a
// gain.
func (w *freeSpaceWatch) note(removed uint64, free, kept int64) bool {
	w.space = min(w.space, free+kept)
	if removed == w.removed && free+kept <= w.space+minGain && free <= w.free+minGain {
		return false
	}
	*w = freeSpaceWatch{removed, free, free + kept}
	return true
}

// WatchFreeSpace calls gained whenever a pin that did not fit may fit now, until ctx ends.
func (m *packMaintainer) WatchFreeSpace(ctx context.Context, gained func()) error {
	var w freeSpaceWatch
	ctx, loop := loops.Start(ctx, "watch the free space", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, freeSpaceEvery) {
		free, _ := m.store.FreeSpace() // Serve logs the error
		if w.note(m.pins.pinner.table.removed.Load(), free, m.store.Stats().Held()) {
			gained()
		}
	}
	return nil
}
