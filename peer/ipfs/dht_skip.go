package ipfs

import (
	"context"
	"errors"

	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/routing"
)

var errMemberDown = errors.New("the node belongs to a member that is down")

// skipDownMembers makes a DHT skip the nodes of members that are down. QUIC notices a dead node
// only after half a minute, and each lookup would wait for it, just when others must take over its
// pins.
func skipDownMembers(dht libp2p.RoutingOption, isDown func(peer.ID) bool) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
		args.Host = skippingHost{args.Host, isDown}
		return dht(args)
	}
}

type skippingHost struct {
	host.Host
	isDown func(peer.ID) bool
}

// Connect implements host.Host.
func (h skippingHost) Connect(ctx context.Context, to peer.AddrInfo) error {
	if h.isDown(to.ID) {
		return errMemberDown
	}
	return h.Host.Connect(ctx, to)
}

// NewStream implements host.Host.
func (h skippingHost) NewStream(ctx context.Context, to peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	if h.isDown(to) {
		return nil, errMemberDown
	}
	s, err := h.Host.NewStream(ctx, to, protocols...)
	if err != nil {
		return nil, err
	}
	return skippingStream{s, h.isDown}, nil
}

// skippingStream is needed because the DHT reuses its streams.
type skippingStream struct {
	network.Stream
	isDown func(peer.ID) bool
}

func (s skippingStream) Write(p []byte) (int, error) {
	if s.isDown(s.Conn().RemotePeer()) {
		return 0, errMemberDown
	}
	return s.Stream.Write(p)
}
