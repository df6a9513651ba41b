package holdings

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/reconcile"
)

// answerGrace is added to a question's time-out before its stream counts as dead.
const answerGrace = 3 * time.Second

var (
	errStreamEnded = errors.New("the stream has ended")
	errNoAnswer    = errors.New("no answer in time")
	errClosed      = errors.New("the peer is closing")
)

// awaitClient asks other peers whether they hold pins. It keeps one open stream to each.
type awaitClient struct {
	host host.Host

	mu      sync.Mutex
	closed  bool
	streams map[peer.ID]*awaitCalls
	running sync.WaitGroup
}

func newAwaitClient(h host.Host) *awaitClient {
	return &awaitClient{host: h, streams: make(map[peer.ID]*awaitCalls)}
}

// ask returns the peer's answer. The error is errStreamEnded or errNoAnswer when the stream fails
// or the peer is silent.
func (c *awaitClient) ask(ctx context.Context, id peer.ID,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	calls, err := c.to(ctx, id)
	if err != nil {
		return reconcile.AwaitReply{}, err
	}
	number, answer := calls.begin(r)
	defer calls.forget(number)
	late := time.NewTimer(r.Timeout + answerGrace)
	defer late.Stop()
	select {
	case reply := <-answer:
		return reply, nil
	case <-calls.out.ctx.Done():
		return reconcile.AwaitReply{}, errStreamEnded
	case <-late.C:
		calls.out.end() // the next question opens a new stream
		return reconcile.AwaitReply{}, errNoAnswer
	case <-ctx.Done():
		return reconcile.AwaitReply{}, ctx.Err()
	}
}

// to returns the open stream to a peer, or opens one.
func (c *awaitClient) to(ctx context.Context, id peer.ID) (*awaitCalls, error) {
	c.mu.Lock()
	calls := c.streams[id]
	c.mu.Unlock()
	if calls != nil {
		return calls, nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerGrace)
	defer cancel()
	stream, err := c.host.NewStream(ctx, id, awaitProtocol)
	if err != nil {
		return nil, fmt.Errorf("open stream: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if other := c.streams[id]; other != nil || c.closed {
		_ = stream.Reset() // a concurrent call has opened one
		if c.closed {
			return nil, errClosed
		}
		return other, nil
	}
	calls = &awaitCalls{out: newOutbox(context.Background(), stream),
		open: make(map[uint64]chan reconcile.AwaitReply)}
	c.streams[id] = calls
	c.running.Go(calls.out.run)
	c.running.Go(func() {
		each(stream, readAnswer, calls.answer)
		c.mu.Lock()
		delete(c.streams, id)
		c.mu.Unlock()
		calls.out.end()
	})
	return calls, nil
}

// close ends all streams and waits for their goroutines.
func (c *awaitClient) close() {
	c.mu.Lock()
	c.closed = true
	for _, calls := range c.streams {
		calls.out.end()
	}
	c.mu.Unlock()
	c.running.Wait()
}

// awaitCalls are the open questions on one stream.
type awaitCalls struct {
	out *outbox

	mu   sync.Mutex
	last uint64
	open map[uint64]chan reconcile.AwaitReply
}

// begin sends a question. The channel gets the answer.
func (a *awaitCalls) begin(r reconcile.AwaitRequest) (uint64, <-chan reconcile.AwaitReply) {
	answer := make(chan reconcile.AwaitReply, 1)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last++
	a.open[a.last] = answer
	a.out.post(awaitQuestion{a.last, r}.append)
	return a.last, answer
}

func (a *awaitCalls) forget(number uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, number)
}

func (a *awaitCalls) answer(got awaitAnswer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if answer, ok := a.open[got.number]; ok {
		delete(a.open, got.number)
		answer <- got.AwaitReply
	}
}
