package syncs

import "context"

// Wait calls wait, and returns when wait returns or ctx ends. In the second case it returns ctx's
// error, and wait goes on in its goroutine.
func Wait(ctx context.Context, wait func()) error {
	done := make(chan struct{})
	go func() {
		wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
