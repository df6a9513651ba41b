package holdings

import (
	"bufio"
	"context"
	"io"
	"runtime"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
)

// sendLimit bounds a blocked write. After that the stream is reset.
const sendLimit = 10 * time.Second

// outbox sends messages on a stream. Messages that are posted during a write share the next one.
type outbox struct {
	stream network.Stream
	wake   chan struct{}   // has a token while bytes is not empty
	ctx    context.Context // cancelling it resets the stream, so reads from it fail
	end    context.CancelFunc

	mu    sync.Mutex
	bytes []byte
}

// newOutbox returns an outbox that ends with ctx.
func newOutbox(ctx context.Context, s network.Stream) *outbox {
	o := &outbox{stream: s, wake: make(chan struct{}, 1)}
	o.ctx, o.end = context.WithCancel(ctx)
	context.AfterFunc(o.ctx, func() { _ = s.Reset() })
	return o
}

// post queues a message, which add appends.
func (o *outbox) post(add func([]byte) []byte) {
	o.mu.Lock()
	o.bytes = add(o.bytes)
	o.mu.Unlock()
	syncs.Notify(o.wake)
}

// run sends until the outbox ends. A failed write ends it.
func (o *outbox) run() {
	defer o.end()
	var spare []byte
	for {
		select {
		case <-o.wake:
		case <-o.ctx.Done():
			return
		}
		runtime.Gosched() // so that messages of runnable goroutines share this write
		o.mu.Lock()
		batch := o.bytes
		o.bytes = spare[:0]
		o.mu.Unlock()
		if err := o.stream.SetWriteDeadline(time.Now().Add(sendLimit)); err != nil {
			return
		}
		if _, err := o.stream.Write(batch); err != nil {
			return
		}
		spare = batch
	}
}

// each calls f with every message of the stream, until read fails.
func each[T any](s io.Reader, read func(*bufio.Reader) (T, error), f func(T)) {
	in := bufio.NewReader(s)
	for {
		message, err := read(in)
		if err != nil {
			return // end of the stream, or a malformed message
		}
		f(message)
	}
}
