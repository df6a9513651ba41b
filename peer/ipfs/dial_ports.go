package ipfs

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	"go.uber.org/fx"

	golibp2p "github.com/libp2p/go-libp2p"
)

// memberTCP is kubo's TCP transport, but dials the members' nodes from ephemeral ports.
//
// libp2p dials from the listening port, so a new connection would have the addresses and ports of
// the dead one that it replaces. See "Dead connections" in peer/members/DESIGN.md for the harm.
type memberTCP struct {
	*tcp.TcpTransport
	ephemeral *tcp.TcpTransport // never listens
	isMember  func(peer.ID) bool
}

// dialMembersFromEphemeralPorts is a libp2p option that wraps the TCP transport in a memberTCP.
func dialMembersFromEphemeralPorts(isMember func(peer.ID) bool) golibp2p.Option {
	wrap := func(all []transport.Transport, upgrader transport.Upgrader,
		limits network.ResourceManager) ([]transport.Transport, error) {
		ephemeral, err := tcp.NewTCPTransport(upgrader, limits, nil, tcp.DisableReuseport(),
			tcp.WithMetrics())
		if err != nil {
			return nil, fmt.Errorf("create the TCP transport for members: %w", err)
		}
		for i, t := range all {
			if plain, ok := t.(*tcp.TcpTransport); ok {
				all[i] = &memberTCP{plain, ephemeral, isMember}
			}
		}
		return all, nil
	}
	return func(c *golibp2p.Config) error {
		const group = `group:"transport"` // as in libp2p.Transport
		c.Transports = append(c.Transports,
			fx.Decorate(fx.Annotate(wrap, fx.ParamTags(group), fx.ResultTags(group))))
		return nil
	}
}

// Dial implements transport.Transport.
func (t *memberTCP) Dial(ctx context.Context, addr ma.Multiaddr,
	id peer.ID) (transport.CapableConn, error) {
	return t.DialWithUpdates(ctx, addr, id, nil)
}

// DialWithUpdates implements transport.DialUpdater. Hole punching keeps the listening port, because
// the other side dials that port at the same moment.
func (t *memberTCP) DialWithUpdates(ctx context.Context, addr ma.Multiaddr, id peer.ID,
	updates chan<- transport.DialUpdate) (transport.CapableConn, error) {
	if holePunch, _, _ := network.GetSimultaneousConnect(ctx); t.isMember(id) && !holePunch {
		return t.ephemeral.DialWithUpdates(ctx, addr, id, updates)
	}
	return t.TcpTransport.DialWithUpdates(ctx, addr, id, updates)
}
