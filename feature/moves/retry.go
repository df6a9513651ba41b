package moves

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
)

// retry repeats f while the cluster or a server is unavailable, for at most r.stallTimeout.
func (r *run) retry(ctx context.Context, f func() error) error {
	var first time.Time
	for failures := 0; ; failures++ {
		err := f()
		if first.IsZero() {
			first = time.Now()
		}
		wait := syncs.Backoff(250*time.Millisecond, 30*time.Second, failures)
		if !isTransient(err) || time.Since(first) > r.stallTimeout || !syncs.Sleep(ctx, wait) {
			return err
		}
	}
}

// isTransient reports whether a later attempt may succeed.
func isTransient(err error) bool {
	if status := httperr.Status(err); status != 0 {
		return status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	}
	return errors.Is(err, consensus.ErrNoLeader) || errors.Is(err, consensus.ErrUnknownOutcome) ||
		errors.Is(err, consensus.ErrOverloaded) || errors.Is(err, consensus.ErrConflict)
}
