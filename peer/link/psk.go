package link

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"

	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/net/pnet"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/peer/coalesce"
)

// This file encrypts connections with a pre-shared key, as libp2p's private networks do. Unlike
// libp2p, it lets the key change while the host runs.

// transport returns libp2p's TCP transport, protected by the secrets.
func (s *Secrets) transport(u transport.Upgrader, limits network.ResourceManager) (
	transport.Transport, error) {
	return tcp.NewTCPTransport(pskUpgrader{u, s}, limits, nil, tcp.DisableReuseport())
}

// pskUpgrader encrypts connections before libp2p sets them up.
type pskUpgrader struct {
	transport.Upgrader
	secrets *Secrets
}

// Upgrade implements transport.Upgrader for outgoing connections.
func (u pskUpgrader) Upgrade(ctx context.Context, t transport.Transport, raw manet.Conn,
	dir network.Direction, id peer.ID, scope network.ConnManagementScope) (
	transport.CapableConn, error) {
	conn := newPSKConn(raw, u.secrets)
	if dir == network.DirOutbound {
		conn.setup.Do(func() {
			conn.inner, conn.err = pnet.NewProtectedConn(u.secrets.forDial(id), conn.wire)
		})
	}
	return u.Upgrader.Upgrade(ctx, t, conn, dir, id, scope)
}

// UpgradeGatedMaListener implements transport.Upgrader for incoming connections.
func (u pskUpgrader) UpgradeGatedMaListener(t transport.Transport,
	l transport.GatedMaListener) transport.Listener {
	return u.Upgrader.UpgradeGatedMaListener(t, pskListener{l, u.secrets})
}

type pskListener struct {
	transport.GatedMaListener
	secrets *Secrets
}

// Accept implements transport.GatedMaListener.
func (l pskListener) Accept() (manet.Conn, network.ConnManagementScope, error) {
	raw, scope, err := l.GatedMaListener.Accept()
	if err != nil {
		return nil, scope, err
	}
	return newPSKConn(raw, l.secrets), scope, nil
}

// pskConn is an encrypted connection. On an incoming one, the first bytes show which secret the
// other side uses.
type pskConn struct {
	manet.Conn
	// wire wraps the embedded Conn, and merges small writes into larger ones.
	wire    net.Conn
	secrets *Secrets

	setup sync.Once
	inner net.Conn
	err   error
	// oldSecret is set if the other side uses an earlier secret, or the spare one.
	oldSecret bool
}

func newPSKConn(raw manet.Conn, secrets *Secrets) *pskConn {
	return &pskConn{Conn: raw, wire: coalesce.Writes(raw), secrets: secrets}
}

func (c *pskConn) Close() error { return c.wire.Close() }

func (c *pskConn) Read(b []byte) (int, error) {
	c.setup.Do(c.selectSecret)
	if c.err != nil {
		return 0, c.err
	}
	return c.inner.Read(b)
}

func (c *pskConn) Write(b []byte) (int, error) {
	c.setup.Do(c.selectSecret)
	if c.err != nil {
		return 0, c.err
	}
	return c.inner.Write(b)
}

// nonceLen is the length of the nonce with which each direction of a protected connection begins.
const nonceLen = 24

// selectSecret reads libp2p's first message on an incoming connection, and selects the secret that
// decrypts it. If none does, it selects the current secret, so that the other side also detects the
// mismatch.
func (c *pskConn) selectSecret() {
	head := make([]byte, nonceLen+len(multistreamHeader))
	_, c.err = io.ReadFull(c.Conn, head)
	if c.err != nil {
		return
	}
	all := c.secrets.accepted()
	secret := all[0]
	for i, s := range all {
		first := make([]byte, len(multistreamHeader))
		conn, err := pnet.NewProtectedConn(s, &replayConn{unread: bytes.Clone(head)})
		if err == nil {
			_, err = io.ReadFull(conn, first)
		}
		if err == nil && string(first) == multistreamHeader {
			secret = s
			c.oldSecret = i > 0
			break
		}
	}
	c.inner, c.err = pnet.NewProtectedConn(secret, &replayConn{c.wire, head})
}

// replayConn is a connection that returns its first, already consumed bytes again.
type replayConn struct {
	net.Conn
	unread []byte
}

func (c *replayConn) Read(b []byte) (int, error) {
	if len(c.unread) > 0 {
		n := copy(b, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// gater refuses non-members that use an earlier secret, as soon as their identity is proven.
type gater struct{ secrets *Secrets }

// InterceptSecured implements connmgr.ConnectionGater.
func (g gater) InterceptSecured(_ network.Direction, id peer.ID,
	addrs network.ConnMultiaddrs) bool {
	conn, ok := addrs.(*pskConn)
	return !ok || !conn.oldSecret || g.secrets.isMember(id)
}

func (gater) InterceptPeerDial(peer.ID) bool               { return true }
func (gater) InterceptAddrDial(peer.ID, ma.Multiaddr) bool { return true }
func (gater) InterceptAccept(network.ConnMultiaddrs) bool  { return true }
func (gater) InterceptUpgraded(network.Conn) (bool, control.DisconnectReason) {
	return true, 0
}
