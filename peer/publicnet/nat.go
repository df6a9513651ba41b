package publicnet

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// behindOpenNAT returns the local addresses of a node that is behind a NAT, if outside nodes have
// confirmed that they reach it. Many NATs do not let a machine dial its own public address, so a
// check uses these instead.
func behindOpenNAT(h host.Host) []ma.Multiaddr {
	local, err := h.Network().InterfaceListenAddresses()
	if err != nil || slices.ContainsFunc(local, manet.IsPublicAddr) {
		return nil
	}
	verdicts, err := h.EventBus().Subscribe(new(event.EvtLocalReachabilityChanged))
	if err != nil {
		return nil
	}
	defer verdicts.Close()
	select {
	case latest := <-verdicts.Out(): // the bus repeats it for each subscriber
		if latest.(event.EvtLocalReachabilityChanged).Reachability == network.ReachabilityPublic {
			return local
		}
	case <-time.After(time.Second): // there is no verdict yet
	}
	return nil
}
