package reconcile

import (
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"
)

// warnInterval is the minimum time between two warnings about failing pins. One problem, such as a
// full disk, can make all of them fail.
const warnInterval = time.Minute

// failureLog logs failing pins: the first one immediately, later ones in a summary after a pause.
// Each one is also logged at level debug, and has its error in its status. The caller holds the
// reconciler's lock.
type failureLog struct {
	log    *slog.Logger
	last   time.Time
	others int // failures since the last warning
}

func (l *failureLog) add(now time.Time, c cid.Cid, attempt int, wait time.Duration, err error) {
	l.log.Debug("pin or unpin failed; retrying", "cid", c, "attempt", attempt,
		"retry_in", wait, "error", err)
	if now.Sub(l.last) < warnInterval {
		l.others++
		return
	}
	l.log.Warn("pin or unpin failed; retrying; see the status of the pins for details",
		"cid", c, "attempt", attempt, "error", err, "other_failures", l.others)
	l.last = now
	l.others = 0
}
