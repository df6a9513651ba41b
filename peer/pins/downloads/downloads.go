// Package downloads lets the holders of a pin download each block only once. Its nouns:
//
//   - A *download* gets one block from outside the cluster.
//   - A *want* is a peer's need for a block that no member had. A logical clock orders the wants.
//   - A holder *follows* an earlier want: it waits, and then copies the block from that holder.
//   - A download has *stalled* if neither it nor the downloads around it get their blocks.
//
// Promise: a holder waits only for a holder that wants the same block now. One that is frozen, or
// does not reach the content, costs seconds and is then skipped for a while. A block that a member
// has causes no request.
//
// Not promised: that no block is downloaded twice. After any failure a holder downloads for itself.
//
// Start reading at fetch.go. wants.go is the serving side, and wire.go has the messages.
package downloads

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// A holder that has failed is skipped for minSkip. The time doubles while its failures continue.
const (
	minSkip = 30 * time.Second
	maxSkip = 4 * time.Minute
)

// Options configure a Coordinator. All are required.
type Options struct {
	Host host.Host // the libp2p host of the cluster's private network
	// Has reports whether this peer has stored a block.
	Has func(context.Context, cid.Cid) (bool, error)
	// Members lists the holders of a pin that is on every peer.
	Members func(context.Context) ([]peer.ID, error)
	// Alive reports whether a member replies.
	Alive func(peer.ID) bool
}

// Coordinator is one peer's part in sharing downloads. Any goroutine may call its methods.
type Coordinator struct {
	o        Options
	endpoint *streamrpc.Endpoint
	follow   *streamrpc.Method[request, state]
	wants    *wants
	checks   atomic.Int32 // running calls of skipStalled

	mu    sync.Mutex
	skips map[peer.ID]skip
}

// skip is a period in which a holder is not followed.
type skip struct {
	until    time.Time
	failures int
}

// Open starts to serve the other members. Close must be called, before the host closes.
func Open(o Options) *Coordinator {
	// A request must not move a cached block out of the cache.
	e := streamrpc.NewEndpoint(blocks.CacheOnly(context.Background()), o.Host, downloadsProtocol)
	co := &Coordinator{o: o, endpoint: e, wants: newWants(o.Host.ID(), o.Has),
		skips: make(map[peer.ID]skip)}
	co.follow = streamrpc.NewMethod(e, "follow", requestCodec(), stateCodec(), co.wants.serve)
	e.Listen()
	return co
}

// Close cancels the requests to and from other members, and waits for their goroutines.
func (co *Coordinator) Close() error {
	co.endpoint.Close()
	return nil
}

// NewFetch returns the state for one fetch of a pin. It need not be closed.
func (co *Coordinator) NewFetch(pin clusterapi.Pin) *Fetch {
	return &Fetch{co: co, holders: pin.Allocations, everywhere: pin.IsPinEverywhere()}
}

// usable returns the other holders that may be followed now.
func (co *Coordinator) usable(holders []peer.ID) []peer.ID {
	others := slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return id == co.o.Host.ID() || !co.o.Alive(id) })
	co.mu.Lock()
	defer co.mu.Unlock()
	return slices.DeleteFunc(others,
		func(id peer.ID) bool { return time.Now().Before(co.skips[id].until) })
}

// beginSkip skips a holder, unless it is skipped already.
func (co *Coordinator) beginSkip(id peer.ID) {
	co.mu.Lock()
	defer co.mu.Unlock()
	last := co.skips[id]
	if time.Now().Before(last.until) {
		return
	}
	if time.Since(last.until) > maxSkip {
		last.failures = 0
	}
	period := syncs.Backoff(minSkip, maxSkip, last.failures)
	co.skips[id] = skip{until: time.Now().Add(period), failures: last.failures + 1}
}
