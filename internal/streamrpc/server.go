package streamrpc

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// maxHandlers bounds the running handlers of one stream. It exceeds maxCalls, because a handler may
// outlast its cancelled call.
const maxHandlers = 2 * maxCalls

// handler decodes a request, serves it, and returns the frame that ends the call.
type handler func(c *servedCall, request []byte) (kind uint64, body []byte)

// server is the serving end of a persistent stream.
type server struct {
	endpoint *Endpoint
	from     peer.ID
	out      *outbox

	mu sync.Mutex
	// running has the calls whose handlers have not returned, by call number.
	running map[uint64]*servedCall
}

// servedCall is the state of one call while its handler runs.
type servedCall struct {
	server *server
	number uint64
	ctx    context.Context
	cancel context.CancelFunc

	// credit is how many more bytes a feed's handler may send before it must wait for the caller.
	credit atomic.Int64
	// credited wakes a feed's handler when the caller has allowed it to send more bytes.
	credited chan struct{}
}

// serve serves the calls of a stream until it ends. Their handlers are then cancelled.
func (e *Endpoint) serve(stream network.Stream) {
	if !e.streams.Enter() {
		_ = stream.Reset()
		return
	}
	defer e.streams.Leave()
	s := &server{endpoint: e, from: stream.Conn().RemotePeer(), out: newOutbox(e.flushing, stream),
		running: make(map[uint64]*servedCall)}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { s.out.run(e.drained.Done()) })
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	for in := bufio.NewReader(stream); ; {
		f, err := readFrame(in)
		if err == nil {
			err = s.receive(ctx, f)
		}
		if err != nil {
			s.out.end(err)
			return
		}
	}
}

// receive starts a call, cancels it, or lets its feed send more, depending on the frame. It never
// blocks, so that later frames are never held up.
func (s *server) receive(ctx context.Context, f frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch c := s.running[f.call]; {
	case f.kind == kindCall && c != nil:
		return fmt.Errorf("call %d is already running", f.call)
	case f.kind == kindCall:
		if err := s.start(ctx, f); err != nil {
			s.out.post(frame{kindRefusal, f.call, []byte(err.Error())})
		}
	// Ignore a frame for a call whose handler has already returned.
	case c == nil:
	case f.kind == kindCancel:
		c.cancel()
	case f.kind == kindCredit:
		c.credit.Add(creditBytes)
		syncs.Notify(c.credited)
	}
	return nil
}

// start starts the handler of a call, or returns the reason to refuse it. The caller must hold
// s.mu.
func (s *server) start(ctx context.Context, f frame) error {
	body := bytes.NewReader(f.body)
	// An unreadable name is returned as "", which matches no handler, so the call is refused.
	name := NewFields(body).Text("name of method", maxName)
	handle := s.endpoint.handlers[name]
	if handle == nil {
		return fmt.Errorf("the peer has no method %q", name)
	}
	if len(s.running) >= maxHandlers {
		return fmt.Errorf("the peer is already serving %d calls", len(s.running))
	}
	c := &servedCall{server: s, number: f.call, credited: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(ctx)
	request := f.body[len(f.body)-body.Len():]
	serve := func() {
		syncs.GrowStack()
		c.finish(handle(c, request))
	}
	if !s.endpoint.running.Go(serve) {
		c.cancel()
		return errClosed
	}
	s.running[c.number] = c
	return nil
}

// finish sends the last frame of a call.
func (c *servedCall) finish(kind uint64, body []byte) {
	c.cancel()
	if len(body) > MaxMessage {
		kind, body = failureFrame(errTooLarge(len(body)))
	}
	s := c.server
	s.mu.Lock()
	delete(s.running, c.number)
	s.mu.Unlock()
	s.out.post(frame{kind, c.number, body})
}
