package holdings

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/stack"
)

const (
	// maxAwait bounds how long one question stays open.
	maxAwait = 10 * time.Second
	// maxAwaits bounds the open questions of one stream. Excess questions wait in the stream.
	maxAwaits = 4096
)

// await answers one question.
type await func(context.Context, reconcile.AwaitRequest) (reconcile.AwaitReply, error)

// serve answers the questions of a stream.
func (answer await) serve(ctx context.Context, stream network.Stream) {
	out := newOutbox(ctx, stream)
	var work sync.WaitGroup
	defer work.Wait()
	defer out.end()
	work.Go(out.run)
	places := make(chan struct{}, maxAwaits)
	each(stream, readQuestion, func(q awaitQuestion) {
		places <- struct{}{}
		work.Go(func() {
			defer func() { <-places }()
			stack.Grow()
			reply, err := answer(out.ctx, q.AwaitRequest)
			if err != nil {
				reply.Error = err.Error()
				reply.Full = errors.Is(err, syscall.ENOSPC)
			}
			out.post(awaitAnswer{q.number, reply}.append)
		})
	})
}
