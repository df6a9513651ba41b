package balancer

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	checkInterval = 500 * time.Millisecond
	// checkTimeout limits a readiness check or a dial. A suspended peer answers no check.
	checkTimeout = 2 * time.Second
)

// pool chooses the peer for each connection. It is safe for concurrent use.
type pool struct {
	all   []*backend
	dials atomic.Uint64
}

// backend is one port of a peer.
type backend struct {
	addr    string
	unready atomic.Bool // the last check or dial has failed
}

func newPool(addrs []string) *pool {
	p := new(pool)
	for _, addr := range addrs {
		p.all = append(p.all, &backend{addr: addr})
	}
	return p
}

// dial connects to the first of the candidates that accepts the connection.
func (p *pool) dial(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{Timeout: checkTimeout}
	var failures error
	for _, b := range p.candidates() {
		conn, err := dialer.DialContext(ctx, "tcp", b.addr)
		if err == nil || ctx.Err() != nil {
			return conn, err
		}
		b.unready.Store(true) // a restarted peer listens before it is ready
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// candidates returns the ready peers, starting with the next in turn, and then the other peers.
func (p *pool) candidates() []*backend {
	var ready, others []*backend
	for _, b := range p.all {
		if b.unready.Load() {
			others = append(others, b)
		} else {
			ready = append(ready, b)
		}
	}
	if len(ready) == 0 {
		return others
	}
	next := p.dials.Add(1) % uint64(len(ready))
	return slices.Concat(ready[next:], ready[:next], others)
}

// watch checks the peer's readiness until ctx ends.
func (b *backend) watch(ctx context.Context) {
	client := &http.Client{Transport: new(http.Transport), Timeout: checkTimeout}
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		b.unready.Store(!isReady(ctx, client, b.addr))
		syncs.Sleep(ctx, checkInterval)
	}
}

func isReady(ctx context.Context, client *http.Client, addr string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://"+addr+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := client.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
