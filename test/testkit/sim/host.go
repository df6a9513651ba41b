package sim

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/multiformats/go-multiaddr"
)

// Host is a peer's host from one start to its end. It has the methods that the tests need; the
// others of the interface panic.
type Host struct {
	host.Host // nil
	id        peer.ID
	net       *Network

	mu       sync.Mutex
	handlers map[protocol.ID]network.StreamHandler
	watchers map[network.Notifiee]struct{}
}

var _ host.Host = (*Host)(nil)

// Host starts a host. An earlier one with the same ID must be closed.
func (n *Network) Host(id peer.ID) *Host {
	h := &Host{
		id: id, net: n,
		handlers: make(map[protocol.ID]network.StreamHandler),
		watchers: make(map[network.Notifiee]struct{}),
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.forget(id)
	n.hosts[id] = h
	return h
}

// Close ends the host and breaks its streams, like the end of a process. It may be called twice.
func (h *Host) Close() error {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[h.id] == h {
		delete(n.hosts, h.id)
		n.forget(h.id)
	}
	return nil
}

// Vanish ends the host without notifying the others, like the loss of a machine. They notice by a
// timeout, or when the next host of this ID starts.
func (h *Host) Vanish() {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[h.id] != h {
		return
	}
	delete(n.hosts, h.id)
	for s := range n.streams {
		if s.local == h.id {
			s.breakEnd()
		}
	}
	n.wake()
}

// ID implements host.Host.
func (h *Host) ID() peer.ID { return h.id }

// Addrs implements host.Host. A simulated host is reached by its ID alone.
func (h *Host) Addrs() []multiaddr.Multiaddr { return nil }

// Network implements host.Host.
func (h *Host) Network() network.Network { return hostNetwork{h: h} }

// Connect implements host.Host.
func (h *Host) Connect(ctx context.Context, to peer.AddrInfo) error {
	return h.net.dial(ctx, pair{h.id, to.ID})
}

// NewStream implements host.Host. Like a real connection it does not wait for the other side to
// accept.
func (h *Host) NewStream(ctx context.Context, to peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	if err := h.net.dial(ctx, pair{h.id, to}); err != nil {
		return nil, err
	}
	return h.net.newStream(h, to, protocols[0])
}

// SetStreamHandler implements host.Host.
func (h *Host) SetStreamHandler(p protocol.ID, f network.StreamHandler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handlers[p] = f
}

// RemoveStreamHandler implements host.Host.
func (h *Host) RemoveStreamHandler(p protocol.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.handlers, p)
}

func (h *Host) handler(p protocol.ID) network.StreamHandler {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.handlers[p]
}

func (h *Host) notify() {
	h.mu.Lock()
	watchers := make([]network.Notifiee, 0, len(h.watchers))
	for w := range h.watchers {
		watchers = append(watchers, w)
	}
	h.mu.Unlock()
	for _, w := range watchers {
		w.Connected(nil, nil)
	}
}

// hostNetwork is a host's view of its connections.
type hostNetwork struct {
	network.Network // nil
	h               *Host
}

// Notify implements network.Network.
func (n hostNetwork) Notify(w network.Notifiee) {
	n.h.mu.Lock()
	defer n.h.mu.Unlock()
	n.h.watchers[w] = struct{}{}
}

// StopNotify implements network.Network.
func (n hostNetwork) StopNotify(w network.Notifiee) {
	n.h.mu.Lock()
	defer n.h.mu.Unlock()
	delete(n.h.watchers, w)
}

// Connectedness implements network.Network.
func (n hostNetwork) Connectedness(id peer.ID) network.Connectedness {
	n.h.net.mu.Lock()
	defer n.h.net.mu.Unlock()
	if n.h.net.connected[pair{n.h.id, id}] {
		return network.Connected
	}
	return network.NotConnected
}

// NewTestNetwork returns a network that ends with the test.
func NewTestNetwork(t testing.TB) *Network {
	n := NewNetwork(rand.New(rand.NewPCG(1, 1)))
	t.Cleanup(n.Close)
	return n
}

// TestHost starts a host that ends with the test. It is connected to all other hosts, and messages
// take a millisecond.
func (n *Network) TestHost(t testing.TB) *Host {
	t.Helper()
	h := n.Host(test.RandPeerIDFatal(t))
	t.Cleanup(func() { _ = h.Close() }) // it never fails
	n.mu.Lock()
	others := slices.Collect(maps.Keys(n.hosts))
	n.mu.Unlock()
	for _, other := range others {
		if other != h.id {
			n.SetLink(h.id, other, Link{Delay: time.Millisecond})
			n.SetLink(other, h.id, Link{Delay: time.Millisecond})
			n.connect(pair{h.id, other})
		}
	}
	return h
}

// hostPeerstore is a host's knowledge of the others.
type hostPeerstore struct {
	peerstore.Peerstore // nil
	h                   *Host
}

// Peerstore implements host.Host.
func (h *Host) Peerstore() peerstore.Peerstore { return hostPeerstore{h: h} }

// SupportsProtocols implements peerstore.Peerstore. Changes of another host's handlers are visible
// at once.
func (h hostPeerstore) SupportsProtocols(id peer.ID,
	protocols ...protocol.ID) ([]protocol.ID, error) {
	h.h.net.mu.Lock()
	other := h.h.net.hosts[id]
	h.h.net.mu.Unlock()
	var handled []protocol.ID
	for _, p := range protocols {
		if other != nil && other.handler(p) != nil {
			handled = append(handled, p)
		}
	}
	return handled, nil
}
