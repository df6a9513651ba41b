package holdings

import (
	"bufio"
	"io"
	"runtime"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/wake"
)

// sendLimit bounds a blocked write. Then the stream is reset.
const sendLimit = 10 * time.Second

// outbox sends messages on a stream. Messages that are posted during a write share the next one.
type outbox struct {
	stream network.Stream
	wake   chan struct{} // has a token while bytes is not empty
	ended  chan struct{}
	once   sync.Once

	mu    sync.Mutex
	bytes []byte
}

func newOutbox(s network.Stream) *outbox {
	return &outbox{stream: s, wake: make(chan struct{}, 1), ended: make(chan struct{})}
}

// post queues a message, which add appends.
func (o *outbox) post(add func([]byte) []byte) {
	o.mu.Lock()
	o.bytes = add(o.bytes)
	o.mu.Unlock()
	wake.One(o.wake)
}

// run sends until end is called or a write fails. Then the stream is reset.
func (o *outbox) run() {
	defer o.end()
	var spare []byte
	for {
		select {
		case <-o.wake:
		case <-o.ended:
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

// end resets the stream, so reads from it fail. It may be called more than once.
func (o *outbox) end() {
	o.once.Do(func() {
		close(o.ended)
		_ = o.stream.Reset()
	})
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
