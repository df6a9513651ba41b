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

// Await waits for a value on signal, or for its close, and returns true. It returns false after
// the timeout, or when ctx ends. A loop of the daemon uses Loop.Sleep of package loops instead.
func Await(ctx context.Context, signal <-chan struct{}, timeout time.Duration) bool {
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case <-signal:
		return true
	case <-t.C:
	case <-ctx.Done():
	}
	return false
}

// Tick is Sleep for loops that also run while a peer is idle. It sleeps for [UntilTick].
func Tick(ctx context.Context, d time.Duration) bool { return Sleep(ctx, UntilTick(d)) }

// UntilTick adjusts a pause by at most half a second, so that it ends on a whole second. All
// periodic loops then share one wake-up of the process, which costs more than most of their checks.
// A pause below one second stays as it is.
func UntilTick(d time.Duration) time.Duration {
	if d < time.Second {
		return d
	}
	return time.Until(NearestTick(time.Now().Add(d)))
}

// NearestTick rounds t to a whole second. Unlike [time.Time.Round], it keeps the reading of the
// monotonic clock.
func NearestTick(t time.Time) time.Time { return t.Add(t.Round(time.Second).Sub(t.Round(0))) }

// Backoff returns the delay before a retry. The delay is least after the first failure, doubles
// with each earlier failure in a row, and is never longer than most. A caller whose delay grows
// fourfold counts each failure twice.
func Backoff(least, most time.Duration, earlierFailures int) time.Duration {
	delay := least
	for range earlierFailures {
		if delay >= most {
			break
		}
		delay *= 2
	}
	return min(delay, most)
}

// RunAfter runs f after a delay, and needs no goroutine until then. stop cancels f and waits for
// it.
func RunAfter(ctx context.Context, delay time.Duration, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	timer := time.AfterFunc(delay, func() {
		defer close(done)
		f(ctx)
	})
	return func() {
		cancel()
		if !timer.Stop() {
			<-done
		}
	}
}
