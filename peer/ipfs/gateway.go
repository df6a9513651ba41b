package ipfs

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/routing"
	ma "github.com/multiformats/go-multiaddr"

	golibp2p "github.com/libp2p/go-libp2p"

	"github.com/underlay/underlay/internal/syncs"
)

// AnnounceGateway adds the HTTPS address of the cluster's gateway to those that a public node
// announces, or removes it if addr is nil. Other nodes then fetch blocks there. Kubo's
// configuration does not change. Any goroutine may call it.
func AnnounceGateway(node *core.IpfsNode, addr ma.Multiaddr) {
	node.Repo.(nodeRepo).gateway.addr.Store(&addr)
}

// OwnAddrs returns the announced addresses that lead to the node itself, and not to the gateway.
func OwnAddrs(node *core.IpfsNode) []ma.Multiaddr {
	return node.Repo.(nodeRepo).gateway.without(node.PeerHost.Addrs())
}

// gatewayAddr holds the address of AnnounceGateway.
type gatewayAddr struct{ addr atomic.Pointer[ma.Multiaddr] }

// without returns a copy of addrs without the gateway's address.
func (g *gatewayAddr) without(addrs []ma.Multiaddr) []ma.Multiaddr {
	if addr := g.addr.Load(); addr != nil {
		return slices.DeleteFunc(slices.Clone(addrs), addr.Equal)
	}
	return addrs
}

// host creates the node's host as kubo does, and appends the gateway's address to kubo's.
func (g *gatewayAddr) host(id peer.ID, known peerstore.Peerstore,
	options ...golibp2p.Option) (host.Host, error) {
	return libp2p.DefaultHostOption(id, known, append(options, func(c *golibp2p.Config) error {
		inner := c.AddrsFactory
		c.AddrsFactory = func(all []ma.Multiaddr) []ma.Multiaddr {
			all = inner(all)
			if addr := g.addr.Load(); addr != nil && *addr != nil {
				return append(g.without(all), *addr)
			}
			return all
		}
		return nil
	})...)
}

// replaceDiscovery hides the gateway's address from the node's own searches for providers. Bitswap
// would ask the cluster's gateway for blocks that no member has, and replace all addresses of a
// member's node with that one.
func replaceDiscovery(inner routing.ContentDiscovery, own nodeRepo) routing.ContentDiscovery {
	return &ancestorDiscovery{inner: withoutGateway{inner, own.gateway}}
}

type withoutGateway struct {
	inner   routing.ContentDiscovery
	gateway *gatewayAddr
}

// FindProvidersAsync implements routing.ContentDiscovery.
func (w withoutGateway) FindProvidersAsync(ctx context.Context, c cid.Cid,
	most int) <-chan peer.AddrInfo {
	found, out := w.inner.FindProvidersAsync(ctx, c, most), make(chan peer.AddrInfo)
	go func() { // ends with the search
		defer close(out)
		for provider := range found {
			provider.Addrs = w.gateway.without(provider.Addrs)
			_ = syncs.Send(ctx, out, provider) // the search ends with ctx too
		}
	}()
	return out
}
