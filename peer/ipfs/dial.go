package ipfs

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	golibp2p "github.com/libp2p/go-libp2p"
)

// nonTCPDelay is TCP's head start over other transports in a private network.
const nonTCPDelay = 250 * time.Millisecond

// dialOptions configure the node's host.
func dialOptions() libp2p.Libp2pOpts {
	return libp2p.Libp2pOpts{
		Opts: []golibp2p.Option{golibp2p.SwarmOpts(swarm.WithDialRanker(rankDials))}}
}

// rankDials orders a node's addresses for dialling. It follows libp2p, but in a private network TCP
// comes first. There, TCP needs a third of QUIC's CPU time per block, and detects a dead process
// immediately.
func rankDials(addrs []ma.Multiaddr) []network.AddrDelay {
	var first []network.AddrDelay
	var others []ma.Multiaddr
	for _, a := range addrs {
		if privateTCP(a) {
			first = append(first, network.AddrDelay{Addr: a})
		} else {
			others = append(others, a)
		}
	}
	if len(first) == 0 {
		return swarm.DefaultDialRanker(addrs)
	}
	for _, d := range swarm.DefaultDialRanker(others) {
		d.Delay += nonTCPDelay
		first = append(first, d)
	}
	return first
}

// ConnectNow connects two hosts. It ignores libp2p's backoff, which grows to minutes during an
// outage.
func ConnectNow(ctx context.Context, h host.Host, other peer.AddrInfo) error {
	if s, ok := h.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(other.ID)
	}
	return h.Connect(ctx, other)
}

// connectByTCP connects to a node, ignoring any dial backoff. If another transport beats TCP in a
// private network, it dials once more, because the connection is permanent. That happens when the
// machine is busy, or both nodes dial at the same moment.
func connectByTCP(ctx context.Context, h host.Host, other peer.AddrInfo) error {
	connected := h.Network().Connectedness(other.ID) == network.Connected
	if err := ConnectNow(ctx, h, other); err != nil || connected ||
		!slices.ContainsFunc(other.Addrs, privateTCP) ||
		slices.ContainsFunc(h.Network().ConnsToPeer(other.ID),
			func(c network.Conn) bool { return plainTCP(c.RemoteMultiaddr()) }) {
		return err
	}
	_ = h.Network().ClosePeer(other.ID) // a failure leaves the connection, which works
	return ConnectNow(ctx, h, other)
}

func privateTCP(a ma.Multiaddr) bool { return manet.IsPrivateAddr(a) && plainTCP(a) }

// plainTCP reports whether an address is TCP without another protocol on top.
func plainTCP(a ma.Multiaddr) bool {
	tcp := false
	for _, part := range a {
		switch part.Protocol().Code {
		case ma.P_TCP:
			tcp = true
		case ma.P_WS, ma.P_WSS, ma.P_CIRCUIT:
			return false
		}
	}
	return tcp
}
