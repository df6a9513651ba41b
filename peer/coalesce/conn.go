// Package coalesce sends consecutive writes to a connection in one system call. libp2p writes each
// frame of a stream on its own, and TLS each 16 KiB of a frame. A large add on three peers makes 52
// writes per MiB instead of 178, which TestCosts bounds. That saves 3 % of its processor time.
//
// Promise: bytes are sent in order, and never wait for later ones. An idle connection has neither a
// goroutine nor a buffer.
//
// Not promised: that Write reports its own failure. As with a socket's buffer, a later call does.
package coalesce

import (
	"net"
	"sync"
	"time"

	pool "github.com/libp2p/go-buffer-pool"
)

const (
	// bufferSize bounds the bytes that are buffered during a write to the socket.
	bufferSize = 128 << 10
	// flushTimeout bounds the sending of buffered bytes, after Close or a new deadline.
	flushTimeout = time.Second
)

// conn is a connection whose writes return once they are buffered.
type conn struct {
	net.Conn
	writing sync.Mutex // held during a Write, so that its bytes stay together
	sender  sync.WaitGroup

	mu      sync.Mutex
	taken   sync.Cond // signalled when the sender has taken pending, or err is set
	pending []byte    // the buffered bytes; nil if there are none
	sending bool      // the sending goroutine is running
	err     error     // the error of all further writes
}

// Writes returns c with coalesced writes. A failed write closes it, even after a timeout.
func Writes(c net.Conn) net.Conn {
	coalesced := &conn{Conn: c}
	coalesced.taken.L = &coalesced.mu
	return coalesced
}

// Write implements net.Conn. It blocks while the buffer is full.
func (c *conn) Write(p []byte) (n int, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	for n < len(p) && c.err == nil {
		if len(c.pending) == bufferSize {
			c.taken.Wait()
			continue
		}
		if c.pending == nil {
			c.pending = pool.Get(bufferSize)[:0]
		}
		part := p[n:min(len(p), n+bufferSize-len(c.pending))]
		c.pending = append(c.pending, part...)
		n += len(part)
		if !c.sending {
			c.sending = true
			c.sender.Go(c.send)
		}
	}
	return n, c.err
}

// send writes until the buffer is empty.
func (c *conn) send() {
	for next := c.take(); next != nil; next = c.take() {
		_, err := c.Conn.Write(next)
		pool.Put(next)
		if err != nil {
			c.refuse(err)
			_ = c.Conn.Close() // so that a reader does not wait for a reply to the lost bytes
			return
		}
	}
}

// take returns the waiting bytes. After nil the sender must end.
func (c *conn) take() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.pending
	c.pending = nil
	c.sending = next != nil
	c.taken.Signal()
	return next
}

// refuse makes all further writes fail.
func (c *conn) refuse(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
	c.taken.Signal()
}

// SetWriteDeadline implements net.Conn. It postpones an early deadline, because TLS sets an expired
// one right after its last write.
func (c *conn) SetWriteDeadline(t time.Time) error {
	if soonest := time.Now().Add(flushTimeout); !t.IsZero() && t.Before(soonest) {
		t = soonest
	}
	return c.Conn.SetWriteDeadline(t)
}

// Close implements net.Conn. It first sends the buffered bytes, if the other side reads.
func (c *conn) Close() error {
	c.refuse(net.ErrClosed)
	giveUp := time.AfterFunc(flushTimeout, func() { _ = c.Conn.Close() })
	c.sender.Wait()
	if !giveUp.Stop() {
		return nil
	}
	return c.Conn.Close()
}
