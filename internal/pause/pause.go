// Package pause waits for a time or until a context ends.
package pause

import (
	"context"
	"time"
)

// For waits for d and returns true, or returns false when ctx ends first.
func For(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Doubled returns the backoff delay after a number of failures: least, doubled for each failure and
// never longer than most.
func Doubled(least, most time.Duration, failures int) time.Duration {
	for ; failures > 0 && least < most; failures-- {
		least *= 2
	}
	return min(least, most)
}
