package bitswapserver

import (
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
)

// The sizes of writes. With yamux's header of 12 bytes, each fits into a pooled buffer whose size
// is a power of two.
const (
	smallFrame  = 4<<10 - 12
	mediumFrame = 4 * smallFrame
	largeFrame  = 16 * smallFrame
)

// frameSizer bounds the data that waits in yamux, which copies up to 64 writes for a connection and
// has no limit across connections. Large writes are cheaper, so their size depends on the number of
// open connections that have carried large messages. At most 8 of them hold 4 MiB, 56 hold 1 MiB,
// and the others 256 KiB.
type frameSizer struct {
	mu    sync.Mutex
	conns map[string]struct{} // by ID
}

// size returns the limit for each write of a piece with the given length.
func (f *frameSizer) size(conn network.Conn, length int) int {
	if length <= smallFrame {
		return smallFrame
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conns == nil {
		f.conns = map[string]struct{}{}
	}
	if !conn.IsClosed() { // or forget may have been called already
		f.conns[conn.ID()] = struct{}{}
	}
	switch {
	case len(f.conns) <= 8:
		return largeFrame
	case len(f.conns) <= 64:
		return mediumFrame
	default:
		return smallFrame
	}
}

// forget must be called for each closed connection.
func (f *frameSizer) forget(conn network.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.conns, conn.ID())
}
