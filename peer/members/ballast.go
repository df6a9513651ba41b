package members

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/peer/link"
)

// Only peers of release 0.5 and earlier need this file. Such a peer keeps its end of a dead
// connection, and libp2p opens each stream on the connection that has the most streams. Idle
// streams on the new connection, the ballast, make that peer prefer it.

const (
	// ballastStreams exceeds the number of streams on a busy connection.
	ballastStreams = 128
	// ballastTime is how long libp2p's own keep-alive takes to close a dead connection.
	ballastTime = 40 * time.Second
)

// needBallast lists the connections that replace a dead one which the peer may still have.
func (w *connWatch) needBallast() []network.Conn {
	if c := w.contacts.get(w.id); c.Pings || time.Since(c.closedDead) > ballastTime {
		return nil
	}
	return w.o.Host.Network().ConnsToPeer(w.id)
}

// holdBallast keeps idle streams open on a connection until ctx ends. A failure only delays the
// other peer's recovery.
func (w *connWatch) holdBallast(ctx context.Context, conn network.Conn) error {
	var streams sync.WaitGroup
	for range ballastStreams {
		streams.Go(func() {
			if s, err := link.OverConn(w.o.Host, conn).NewStream(ctx, w.id, serviceProtocol); err == nil {
				<-ctx.Done()
				_ = s.Reset()
			}
		})
	}
	streams.Wait()
	return nil
}
