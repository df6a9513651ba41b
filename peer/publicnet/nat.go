package publicnet

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/internal/reach"
)

// openPortTTL is how long a connection from outside proves that the port is open. Other nodes test
// the port several times in that period, at libp2p's request.
const openPortTTL = time.Hour

// watchInbound records when outside nodes connect to this one, until stop is called.
func (s *Service) watchInbound() (stop func()) {
	callers := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if from := c.RemoteMultiaddr(); c.Stat().Direction == network.DirInbound &&
			manet.IsPublicAddr(from) && !reach.IsRelayed(from) && s.isOutsider(c.RemotePeer()) {
			s.lastInbound.Store(time.Now().Unix())
		}
	}}
	s.o.Node.PeerHost.Network().Notify(callers)
	return func() { s.o.Node.PeerHost.Network().StopNotify(callers) }
}

// behindOpenNAT returns the node's local addresses, if it is behind a NAT with an open port. Many
// NATs do not let a machine dial its own public address, so a check uses these instead.
func (s *Service) behindOpenNAT() []ma.Multiaddr {
	local, err := s.o.Node.PeerHost.Network().InterfaceListenAddresses()
	if err != nil || slices.ContainsFunc(local, manet.IsPublicAddr) || !s.isPortOpen() {
		return nil
	}
	return local
}

// isPortOpen also asks libp2p, whose first test may precede watchInbound. Its result alone is not
// enough, because one failed test reverses it.
func (s *Service) isPortOpen() bool {
	h, ok := s.o.Node.PeerHost.(interface{ Reachability() network.Reachability })
	return ok && h.Reachability() == network.ReachabilityPublic ||
		time.Since(time.Unix(s.lastInbound.Load(), 0)) < openPortTTL
}
