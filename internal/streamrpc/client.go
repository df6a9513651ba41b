package streamrpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// reuseAfterReply is how long a stream takes new calls after a frame has arrived on it. It must
	// not exceed the time after which package members treats a silent peer as frozen.
	reuseAfterReply = 3 * time.Second
	// reuseAfterOpen is how long a new stream takes calls before its first frame arrives.
	reuseAfterOpen = 250 * time.Millisecond
	// cancelDelay is how long the client waits after a caller has given up, before it cancels the
	// handler. Most handlers finish within this time, which saves the cancel frame.
	cancelDelay = 250 * time.Millisecond
)

var errRetired = errors.New("the stream is no longer used")

// client is the calling end of a persistent stream.
type client struct {
	out *outbox
	// callSlots is a semaphore with one token for each open call.
	callSlots chan struct{}

	mu            sync.Mutex
	reusableUntil time.Time
	// retired is set once the stream takes no new calls. The stream ends after its last call.
	retired bool
	// reserved is the number of calls that are open, or that wait because the stream has reached its
	// limit of open calls.
	reserved int
	lastCall uint64
	// open has the calls that wait for their last frame, by call number.
	open map[uint64]*call
}

// call is the caller's state of one call. client.mu guards its fields unread, final and abandoned.
type call struct {
	client *client
	number uint64
	// batch is the number of the outbox's write batch that contains the request.
	batch uint64
	// changed wakes the caller when a frame of this call has arrived.
	changed chan struct{}

	unread []byte // bytes of a feed that the caller has not read
	final  frame  // the frame that ended the call; its kind is 0 until then
	// cancelTimer is the timer that cancels the handler after the caller has given up.
	cancelTimer *time.Timer
}

// newClient returns the client of a new stream, reserved for one call. The caller must call run.
func newClient(ctx context.Context, stream network.Stream) *client {
	return &client{out: newOutbox(ctx, stream), callSlots: make(chan struct{}, maxCalls), reserved: 1,
		reusableUntil: time.Now().Add(reuseAfterOpen), open: make(map[uint64]*call)}
}

// run writes and reads the stream until it ends.
func (c *client) run() {
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { c.out.run(nil) })
	for in := bufio.NewReader(c.out.stream); ; {
		f, err := readFrame(in)
		if err == nil {
			err = c.receive(f)
		}
		if err != nil {
			c.out.end(err)
			return
		}
	}
}

// receive passes a frame to its call.
func (c *client) receive(f frame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reusableUntil = time.Now().Add(reuseAfterReply)
	to := c.open[f.call]
	// Drop a frame for a call that is no longer open, because the caller has cancelled it.
	if to == nil {
		return nil
	}
	switch f.kind {
	case kindPart:
		if len(to.unread)+len(f.body) > feedWindow {
			return errors.New("the peer sent more of a feed than was asked for")
		}
		to.unread = append(to.unread, f.body...)
	case kindReply, kindFailure, kindRefusal:
		to.final = f
		c.remove(to)
	}
	syncs.Notify(to.changed)
	return nil
}

// reserve tries to reserve the stream for one more call. If it returns true, the caller must call
// begin. If it returns false, the stream takes no more calls, and ends after its last open call.
func (c *client) reserve() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out.ctx.Err() == nil && time.Now().Before(c.reusableUntil) {
		c.reserved++
		return true
	}
	c.retired = true
	c.endIfUnused()
	return false
}

func (c *client) endIfUnused() {
	if c.retired && c.reserved == 0 {
		c.out.end(errRetired)
	}
}

// begin sends a call as soon as the stream has fewer than maxCalls open calls. The caller must call
// abandon.
func (c *client) begin(ctx context.Context, body []byte) (_ *call, err error) {
	select {
	case c.callSlots <- struct{}{}:
	case <-c.out.ctx.Done():
		err = errors.New("its stream has ended")
	case <-ctx.Done():
		err = ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.reserved--
		c.endIfUnused()
		return nil, notDelivered(err)
	}
	c.lastCall++
	sent := &call{client: c, number: c.lastCall, changed: make(chan struct{}, 1)}
	c.open[sent.number] = sent
	sent.batch = c.out.post(frame{kindCall, sent.number, body})
	return sent, nil
}

// remove unregisters an open call, so that another call may begin. The caller must hold c.mu.
func (c *client) remove(done *call) {
	if done.cancelTimer != nil {
		done.cancelTimer.Stop()
	}
	delete(c.open, done.number)
	<-c.callSlots
	c.reserved--
	c.endIfUnused()
}

// abandon cancels the call's handler after cancelDelay, unless the call has ended by then.
func (cl *call) abandon() {
	c := cl.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if cl.final.kind != 0 || c.out.ctx.Err() != nil {
		return
	}
	cl.cancelTimer = time.AfterFunc(cancelDelay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if cl.final.kind == 0 {
			c.out.post(frame{kind: kindCancel, call: cl.number})
			c.remove(cl)
		}
	})
}

// next returns the unread bytes of a feed, or waits for more. When the call has ended, it returns
// the reply with done set, or the call's error.
func (cl *call) next(ctx context.Context) (data []byte, done bool, err error) {
	c := cl.client
	for {
		// Check for the end of the stream before reading the call's state. In the other order, a frame
		// that arrives just before the end could be missed.
		ended := c.out.ctx.Err() != nil
		c.mu.Lock()
		unread, final := cl.unread, cl.final
		cl.unread = nil
		c.mu.Unlock()
		switch {
		case len(unread) > 0:
			return unread, false, nil
		case final.kind == kindReply:
			return final.body, true, nil
		case final.kind == kindFailure:
			return nil, false, readFailure(final.body)
		case final.kind == kindRefusal:
			return nil, false, notDelivered(errors.New(string(final.body)))
		case ended:
			return nil, false, cl.streamEndError()
		}
		select {
		case <-cl.changed:
		case <-c.out.ctx.Done():
		case <-ctx.Done():
			return nil, false, ctx.Err()
		}
	}
}

// streamEndError returns the error of a call whose stream has ended. It does not wrap the stream's
// error, because the caller could mistake that for the end of a feed, or for its own context's
// error.
func (cl *call) streamEndError() error {
	out := cl.client.out
	if out.mayHaveSent(cl.batch) {
		return fmt.Errorf("%w: %v", ErrLost, context.Cause(out.ctx))
	}
	return fmt.Errorf("%w: %v", ErrNotDelivered, context.Cause(out.ctx))
}
