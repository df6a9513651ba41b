package liveness

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
)

func TestBlockedWriteClosesOnlyUnwatchedConnections(t *testing.T) {
	for _, watched := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			here, there := net.Pipe()
			defer there.Close()
			a := newActivity(time.Now())
			a.watched.Store(watched)
			// The multiplexer begins with a ping of its own, which nobody reads.
			muxed, err := yamux.DefaultTransport.NewConn(recordingConn{here, a}, false, nil)
			if err != nil {
				t.Fatal(err)
			}
			blocked := <-time.After(25 * time.Second)
			if muxed.IsClosed() == watched {
				t.Errorf("watched: %t, closed: %t", watched, muxed.IsClosed())
			}
			err = muxedConn{muxed, a}.CloseWithError(network.ConnShutdown)
			if took := time.Since(blocked); err != nil || took > 0 {
				t.Errorf("closing took %s: %v", took, err)
			}
		})
	}
}
