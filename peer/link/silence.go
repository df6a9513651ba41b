package link

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxSilence is how long a request waits for a member that does not answer.
	maxSilence   = 15 * time.Second
	silenceRound = time.Second
)

// UntilSilent replaces a timeout for a request whose work grows with the content. The returned
// context ends when alive has reported false for some time, and its cause says so. The caller calls
// stop after the request.
func UntilSilent(ctx context.Context, id peer.ID,
	alive func(peer.ID) bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for heard := time.Now(); syncs.Sleep(ctx, silenceRound); {
			if alive(id) {
				heard = time.Now()
			} else if time.Since(heard) >= maxSilence {
				cancel(fmt.Errorf("peer %s has not answered for %s", id, maxSilence))
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}
