package httpserver

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// queueWait is how long a closing listener waits for connections in progress. It is longer than a
// round trip to a load balancer.
const queueWait = 5 * time.Millisecond

// Listen opens a TCP address for a server that can shut down without losing a connection.
func Listen(address string) (net.Listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // it does not support the filter of ignoreNew
	return config.Listen(context.Background(), "tcp", address)
}

// listener can close without resetting connections that the kernel has established but the server
// has not accepted yet.
type listener struct{ net.Listener }

// backlogListener is a listener with a kernel queue of established connections.
type backlogListener interface {
	net.Listener
	syscall.Conn
	SetDeadline(time.Time) error
}

// end makes Accept continue until the queue is empty and then close the listener. It does not
// block. A listener without a queue is closed immediately.
func (l listener) end() error {
	queue, ok := l.Listener.(backlogListener)
	if !ok {
		return l.Close()
	}
	_ = ignoreNew(queue) // otherwise, connections between the last Accept and the end are reset
	return queue.SetDeadline(time.Now().Add(queueWait))
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		queue, ok := l.Listener.(backlogListener)
		if !ok || !errors.Is(err, os.ErrDeadlineExceeded) {
			return conn, err
		}
		// The listener is closing. The deadline may have expired before the queue was checked.
		if !hasBacklog(queue) {
			return nil, errors.Join(net.ErrClosed, l.Close())
		}
		if err := queue.SetDeadline(time.Now().Add(queueWait)); err != nil {
			return nil, err
		}
	}
}
