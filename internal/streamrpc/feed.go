package streamrpc

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Feed sends a request Q to a peer, which replies with a stream of bytes. It is safe for concurrent
// use.
type Feed[Q any] struct {
	endpoint    *Endpoint
	name        string
	request     Codec[Q]
	idleTimeout time.Duration
	handle      func(context.Context, Q, io.Writer) error
}

// NewFeed adds a feed to an endpoint that does not listen yet. The handler's writes block while the
// caller does not read. A read fails if no bytes arrive for idleTimeout; 0 means no limit.
func NewFeed[Q any](e *Endpoint, name string, request Codec[Q], idleTimeout time.Duration,
	handle func(ctx context.Context, in Q, reply io.Writer) error) *Feed[Q] {
	f := &Feed[Q]{endpoint: e, name: name, request: request, idleTimeout: idleTimeout, handle: handle}
	e.handlers[name] = f.serve
	return f
}

// Open calls the feed on another peer, and returns a reader of the reply. The reader ends with
// io.EOF if the handler has succeeded, and otherwise with an error as in Method.Call. The caller
// must cancel ctx when it has finished reading.
func (f *Feed[Q]) Open(ctx context.Context, to peer.ID, in Q) (io.Reader, error) {
	sent, err := f.endpoint.begin(ctx, to, callBody(f.name, f.request, in))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, sent.abandon)
	return &feedReader{ctx: ctx, call: sent, idleTimeout: f.idleTimeout}, nil
}

func (f *Feed[Q]) serve(c *servedCall, request []byte) (kind uint64, body []byte) {
	in, err := f.request.Decode(request)
	if err != nil {
		return refusalFrame(err)
	}
	c.credit.Add(feedWindow)
	if err := f.handle(c.ctx, in, feedWriter{c}); err != nil {
		return failureFrame(err)
	}
	return kindReply, nil
}

// feedWriter sends the bytes of a feed. It blocks while feedWindow bytes are sent but not yet
// acknowledged as read by the caller.
type feedWriter struct{ call *servedCall }

// Write implements io.Writer.
func (w feedWriter) Write(p []byte) (written int, _ error) {
	c := w.call
	for written < len(p) {
		if err := c.ctx.Err(); err != nil {
			return written, err
		}
		n := min(len(p)-written, int(c.credit.Load()))
		if n == 0 {
			select {
			case <-c.credited:
			case <-c.ctx.Done():
			}
			continue
		}
		c.credit.Add(-int64(n))
		c.server.out.post(frame{kindPart, c.number, p[written : written+n]})
		written += n
	}
	return written, nil
}

// feedReader reads the bytes of a feed. It acknowledges them with kindCredit frames, which let the
// handler send more.
type feedReader struct {
	ctx         context.Context
	call        *call
	idleTimeout time.Duration

	buffered []byte
	// uncredited is the number of received bytes that no kindCredit frame has acknowledged yet.
	uncredited int
}

// Read implements io.Reader.
func (r *feedReader) Read(p []byte) (int, error) {
	if len(r.buffered) == 0 {
		if err := r.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.buffered)
	r.buffered = r.buffered[n:]
	return n, nil
}

// fill waits for more bytes.
func (r *feedReader) fill() error {
	ctx := r.ctx
	if r.idleTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.idleTimeout)
		defer cancel()
	}
	data, done, err := r.call.next(ctx)
	if err != nil && ctx.Err() != nil && r.ctx.Err() == nil {
		return fmt.Errorf("the peer has sent nothing for %s: %w", r.idleTimeout, err)
	}
	if err != nil {
		return err
	}
	if done {
		return io.EOF
	}
	r.buffered = data
	for r.uncredited += len(data); r.uncredited >= creditBytes; r.uncredited -= creditBytes {
		r.call.client.out.post(frame{kind: kindCredit, call: r.call.number})
	}
	return nil
}
