package link

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"
)

// SingleConnHost returns a host whose streams all use one connection. It thus reaches one
// particular process, even if two have the same identity.
func SingleConnHost(h host.Host, conn network.Conn) host.Host { return singleConnHost{h, conn} }

type singleConnHost struct {
	host.Host
	conn network.Conn
}

// NewStream implements host.Host. The deadline of ctx applies to the whole stream.
func (o singleConnHost) NewStream(ctx context.Context, _ peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	s, err := o.conn.NewStream(ctx)
	if err != nil {
		return nil, fmt.Errorf("open stream: %w", err)
	}
	if deadline, ok := ctx.Deadline(); ok {
		// SetDeadline fails only for streams without deadlines, and the private network has none of
		// those.
		_ = s.SetDeadline(deadline)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	chosen, err := multistream.SelectOneOf(protocols, s)
	if err == nil {
		err = s.SetProtocol(chosen)
	}
	if err != nil {
		_ = s.Reset()
		return nil, fmt.Errorf("negotiate protocol: %w", err)
	}
	return s, nil
}
