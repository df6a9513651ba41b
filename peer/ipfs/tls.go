package ipfs

import (
	"context"
	"net"

	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	tls "github.com/libp2p/go-libp2p/p2p/security/tls"

	golibp2p "github.com/libp2p/go-libp2p"

	"github.com/underlay/underlay/peer/coalesce"
	"github.com/underlay/underlay/peer/liveness"
)

// withCoalescedTLS returns a host whose TLS connections send many records in one system call. A
// leaf of a file takes 16 of them. The host also records the activity of its connections.
func withCoalescedTLS(build libp2p.HostOption) libp2p.HostOption {
	replace := func(c *golibp2p.Config) error {
		for i, s := range c.SecurityTransports {
			if s.ID == tls.ID {
				c.SecurityTransports[i].Constructor = newCoalescedTLS
			}
		}
		return nil
	}
	return func(id peer.ID, known peerstore.Peerstore, all ...golibp2p.Option) (host.Host, error) {
		return build(id, known, append(all, replace, liveness.RecordActivity)...)
	}
}

type coalescedTLS struct{ sec.SecureTransport }

func newCoalescedTLS(id protocol.ID, key crypto.PrivKey,
	muxers []upgrader.StreamMuxer) (coalescedTLS, error) {
	plain, err := tls.New(id, key, muxers)
	return coalescedTLS{plain}, err
}

// SecureInbound implements sec.SecureTransport.
func (t coalescedTLS) SecureInbound(ctx context.Context, c net.Conn,
	id peer.ID) (sec.SecureConn, error) {
	return t.SecureTransport.SecureInbound(ctx, coalesce.Writes(c), id)
}

// SecureOutbound implements sec.SecureTransport.
func (t coalescedTLS) SecureOutbound(ctx context.Context, c net.Conn,
	id peer.ID) (sec.SecureConn, error) {
	return t.SecureTransport.SecureOutbound(ctx, coalesce.Writes(c), id)
}
