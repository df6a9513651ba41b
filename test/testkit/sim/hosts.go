package sim

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/test"
)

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
