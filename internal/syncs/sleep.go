package syncs

import (
	"context"
	"time"
)

// Sleep waits for d and returns true, or returns false when ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Backoff returns the backoff delay after a number of failures: least, doubled for each failure and
// never longer than most.
func Backoff(least, most time.Duration, failures int) time.Duration {
	for ; failures > 0 && least < most; failures-- {
		least *= 2
	}
	return min(least, most)
}
