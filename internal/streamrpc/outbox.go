package streamrpc

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// writeTimeout bounds one write to a stream. If the other peer does not read in time, the stream
	// ends.
	writeTimeout = 10 * time.Second
	// writeBytes is the maximum size of one write, and of the buffer that an idle stream keeps.
	writeBytes = 256 << 10
)

// errFlushed ends a stream whose frames have all been written.
var errFlushed = errors.New("the last frame is written")

// outbox writes the frames of one stream, and owns the stream's lifetime. The frames that are
// posted during a write form the next batch.
type outbox struct {
	stream network.Stream
	// wake tells the writing goroutine that frames have been queued.
	wake chan struct{}
	// ctx is cancelled when the stream ends.
	ctx context.Context
	end context.CancelCauseFunc // ends the stream, so that its reads and writes fail

	mu      sync.Mutex
	queued  []byte
	batches uint64 // the number of batches whose write has begun
}

// newOutbox returns an outbox whose stream ends with ctx at the latest. The caller must call run.
func newOutbox(ctx context.Context, stream network.Stream) *outbox {
	o := &outbox{stream: stream, wake: make(chan struct{}, 1)}
	o.ctx, o.end = context.WithCancelCause(ctx)
	// Close or reset the stream in a separate goroutine, because both can block on a congested
	// connection.
	context.AfterFunc(o.ctx, func() {
		if errors.Is(context.Cause(o.ctx), errFlushed) {
			// Close gracefully, because a reset would discard the frames that the other peer has not read.
			_ = stream.Close()
		} else {
			_ = stream.Reset()
		}
	})
	return o
}

// post queues a frame, and returns the number of its batch. It never blocks.
func (o *outbox) post(f frame) (batch uint64) {
	o.mu.Lock()
	o.queued = f.append(o.queued)
	batch = o.batches + 1
	o.mu.Unlock()
	syncs.Notify(o.wake)
	return batch
}

// mayHaveSent reports whether the write of a batch has begun. The answer is final once the stream
// has ended.
func (o *outbox) mayHaveSent(batch uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return batch <= o.batches
}

// run writes the queued frames until the stream ends. When the channel finish is closed, it writes
// the remaining frames and ends the stream. The channel may be nil.
func (o *outbox) run(finish <-chan struct{}) {
	var spare []byte
	for last := false; !last; {
		select {
		case <-o.wake:
		case <-finish:
			last = true
		case <-o.ctx.Done():
			return
		}
		// Yield, so that other runnable goroutines can add their frames to this write.
		runtime.Gosched()
		batch := o.take(spare)
		if err := o.write(batch); err != nil {
			o.end(err)
			return
		}
		spare = nil
		if cap(batch) <= writeBytes {
			spare = batch
		}
	}
	o.end(errFlushed)
}

// take returns the queued frames as the next batch, and reuses the given buffer for later frames.
// It returns nil once the stream has ended.
func (o *outbox) take(spare []byte) (batch []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ctx.Err() != nil {
		return nil
	}
	batch, o.queued = o.queued, spare[:0]
	o.batches++
	return batch
}

func (o *outbox) write(batch []byte) error {
	for chunk := range slices.Chunk(batch, writeBytes) {
		if err := o.stream.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if _, err := o.stream.Write(chunk); err != nil {
			return err
		}
	}
	return nil
}
