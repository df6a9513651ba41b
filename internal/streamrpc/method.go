package streamrpc

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
)

// initialBufferBytes is the initial size of a message's buffer. Most messages fit.
const initialBufferBytes = 128

// Method sends a request Q to a peer, which returns a reply A. It is safe for concurrent use.
type Method[Q, A any] struct {
	endpoint *Endpoint
	name     string
	request  Codec[Q]
	reply    Codec[A]
	handle   func(context.Context, peer.ID, Q) (A, error)
}

// NewMethod adds a method to an endpoint that does not listen yet. The method's name and codecs
// must stay compatible between releases. The handler runs in a new goroutine for each call, and
// gets the calling peer's ID.
func NewMethod[Q, A any](e *Endpoint, name string, request Codec[Q], reply Codec[A],
	handle func(ctx context.Context, from peer.ID, in Q) (A, error)) *Method[Q, A] {
	m := &Method[Q, A]{endpoint: e, name: name, request: request, reply: reply, handle: handle}
	e.handlers[name] = m.serve
	return m
}

// Call calls the method on a peer, which may be this one, and returns the reply. It fails with the
// handler's error, or with ErrNotDelivered. After any other error, such as ErrLost or ctx.Err(),
// the handler may or may not have run. If a stream must be opened, ctx is passed to the host.
func (m *Method[Q, A]) Call(ctx context.Context, to peer.ID, in Q) (none A, _ error) {
	if to == m.endpoint.host.ID() {
		return m.handle(ctx, to, in)
	}
	sent, err := m.endpoint.begin(ctx, to, callBody(m.name, m.request, in))
	if err != nil {
		return none, err
	}
	defer sent.abandon()
	raw, done, err := sent.next(ctx)
	if err != nil {
		return none, err
	}
	if !done {
		return none, fmt.Errorf("%s is a feed on peer %s", m.name, to)
	}
	return m.reply.Decode(raw)
}

func (m *Method[Q, A]) serve(c *servedCall, request []byte) (kind uint64, body []byte) {
	in, err := m.request.Decode(request)
	if err != nil {
		return refusalFrame(err)
	}
	out, err := m.handle(c.ctx, c.server.from, in)
	if err != nil {
		return failureFrame(err)
	}
	return kindReply, m.reply.Append(make([]byte, 0, initialBufferBytes), out)
}

// callBody returns the body of a frame of kindCall.
func callBody[Q any](name string, codec Codec[Q], in Q) []byte {
	return codec.Append(AppendBytes(make([]byte, 0, initialBufferBytes), name), in)
}
