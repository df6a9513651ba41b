package rpc

import (
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// countingListener counts the writes to its connections.
type countingListener struct {
	net.Listener
	writes atomic.Int64
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &countingConn{conn.(*net.TCPConn), &l.writes}, nil
}

type countingConn struct {
	*net.TCPConn
	writes *atomic.Int64
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.TCPConn.Write(p)
}

// A short response is one write to the connection, however often kubo flushes it.
func TestCostOfShortResponses(t *testing.T) {
	r := newRPCRig(t)
	o := r.options
	o.Peers = proxytest.NewNetwork().Join(t, "counted")
	api, err := New(o)
	testkit.Must(t, err)
	l := &countingListener{Listener: proxytest.Listen(t)}
	server := proxytest.Serve(t, l, api.Clients, time.Second)
	files := writeRig{rpcRig: r}
	file := files.fileNode(strings.Repeat("content ", 200)).Cid().String()
	for _, command := range []string{"version", "refs/local", "cat?arg=" + file,
		"block/get?arg=" + file} {
		// On a busy machine, the relay's timer may come before the end of a response.
		least := int64(math.MaxInt64)
		for try := 0; try < 200 && least > 1; try++ {
			l.writes.Store(0)
			resp, err := http.Post(server.URL+"/api/v0/"+command, "", nil)
			testkit.Must(t, err)
			n, err := io.Copy(io.Discard, resp.Body)
			testkit.Must(t, resp.Body.Close())
			if err != nil || n == 0 || resp.StatusCode != http.StatusOK {
				t.Fatalf("%s: status %d, %d bytes, %v", command, resp.StatusCode, n, err)
			}
			least = min(least, l.writes.Load())
		}
		if least != 1 {
			t.Errorf("%s takes %d writes", command, least)
		}
	}
}
