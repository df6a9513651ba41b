package proxytest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
)

// Network simulates the private network between peers.
type Network struct {
	mu    sync.Mutex
	names map[peer.ID]string
	addrs map[string]string // by ID; members without an address are down
}

// NewNetwork returns a network without members.
func NewNetwork() *Network {
	return &Network{names: make(map[peer.ID]string), addrs: make(map[string]string)}
}

// Join adds a member with a name.
func (n *Network) Join(t testing.TB, name string) Member {
	t.Helper()
	id, err := test.RandPeerID()
	if err != nil {
		t.Fatal(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[id] = name
	return Member{id, new(sync.Map), n}
}

// Remove removes a member.
func (n *Network) Remove(m Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.names, m.id)
}

// SetAddr sets the address at which a member serves the others. Without one it is down.
func (n *Network) SetAddr(m Member, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addrs[m.id.String()] = addr
}

func (n *Network) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	target := n.addrs[host]
	n.mu.Unlock()
	if target == "" {
		return nil, fmt.Errorf("no route to %s", host)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", target)
}

// Member is one peer's view of the network.
type Member struct {
	id     peer.ID
	routes *sync.Map // handlers by pattern
	*Network
}

// ID implements link.Members.
func (m Member) ID() peer.ID { return m.id }

// MemberNames implements link.Members.
func (m Member) MemberNames(context.Context) (map[peer.ID]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.names), nil
}

// Now implements accounts.Peers.
func (Member) Now() time.Time { return time.Now() }

// Transport implements link.Members.
func (m Member) Transport() http.RoundTripper {
	return &http.Transport{DialContext: m.dial, DisableKeepAlives: true, DisableCompression: true}
}

// Handle implements link.Members. A later handler of a pattern replaces the earlier one.
func (m Member) Handle(pattern string, h http.Handler) { m.routes.Store(pattern, h) }

// ServeHTTP answers the other members.
func (m Member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	mux := http.NewServeMux()
	for pattern, h := range m.routes.Range {
		mux.Handle(pattern.(string), h.(http.Handler))
	}
	mux.ServeHTTP(w, r)
}
