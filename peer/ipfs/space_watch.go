package ipfs

import (
	"context"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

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
func (k *packMaintainer) WatchFreeSpace(ctx context.Context, gained func()) error {
	var w freeSpaceWatch
	for syncs.Tick(ctx, freeSpaceEvery) {
		free, _ := k.store.FreeSpace() // Serve logs the error
		if w.note(k.pins.pinner.table.removed.Load(), free, k.store.Stats().Kept) {
			gained()
		}
	}
	return nil
}
