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
	// maxSilence is how long a request waits for a member that does not reply.
	maxSilence = 15 * time.Second
	// silencePoll is how often UntilSilent checks whether the member is alive.
	silencePoll = time.Second
)

// UntilSilent returns a context that is cancelled when the callback has reported a member as not
// alive for maxSilence. Use it instead of a timeout for a request whose duration depends on the
// size of the content. The caller must call stop after the request.
func UntilSilent(ctx context.Context, id peer.ID,
	alive func(peer.ID) bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for heard := time.Now(); syncs.Sleep(ctx, silencePoll); {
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
