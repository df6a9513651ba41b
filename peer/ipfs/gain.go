package ipfs

import (
	"context"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// gainEvery is the interval between checks for more room.
	gainEvery = 10 * time.Second
	// minGain is the smallest increase that counts. Room fluctuates with other files on the disk.
	minGain = 16 << 20
)

// gainWatch detects when a pin that did not fit may fit now.
type gainWatch struct {
	removed uint64 // the number of removed pins at the last gain
	room    int64  // at the last gain
	space   int64  // the lowest sum of room and kept blocks since the last gain
}

// note reports a gain: pins were removed, the space has grown, or there is more room than at the
// last gain. The last covers blocks that are freed some time after the removal of their pins.
// Freeing the blocks of a pin that did not fit only restores the room, which is not a gain.
func (w *gainWatch) note(removed uint64, room, kept int64) bool {
	w.space = min(w.space, room+kept)
	if removed == w.removed && room+kept <= w.space+minGain && room <= w.room+minGain {
		return false
	}
	*w = gainWatch{removed, room, room + kept}
	return true
}

// WatchRoom calls gained whenever a pin that did not fit may fit now, until ctx ends.
func (k *packKeeper) WatchRoom(ctx context.Context, gained func()) error {
	var w gainWatch
	for syncs.Tick(ctx, gainEvery) {
		room, _ := k.store.Room() // Serve logs the error
		if w.note(k.pins.pinner.table.removed.Load(), room, k.store.Stats().Kept) {
			gained()
		}
	}
	return nil
}
