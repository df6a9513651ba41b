package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/pnet"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	"github.com/multiformats/go-multistream"
)

// ErrSecretDiffers reports a program at a peer's address that is not in this private network.
var ErrSecretDiffers = errors.New("no cluster peer with our secret answers there: " +
	"the cluster secrets differ, or the port belongs to another program")

// handshakeTimeout bounds one attempt to identify a peer.
const handshakeTimeout = 5 * time.Second

// Identify returns the ID of the peer at host:port. The pre-shared key of the private network
// proves that the peer has the cluster secret. The noise handshake proves its identity. Then the
// connection is closed, and libp2p can dial the address with the expected ID.
func Identify(ctx context.Context, hostport string, key crypto.PrivKey,
	secrets *Secrets) (peer.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	var dialer net.Dialer
	raw, err := dialer.DialContext(ctx, "tcp", hostport)
	if err != nil {
		return "", fmt.Errorf("reach peer at %s: %w", hostport, err)
	}
	defer raw.Close()
	// This unblocks the reads below when ctx ends.
	defer context.AfterFunc(ctx, func() { raw.Close() })()

	guarded, err := pnet.NewProtectedConn(secrets.Current(), raw)
	if err != nil {
		return "", fmt.Errorf("protect connection to %s: %w", hostport, err)
	}
	if err := selectNoise(guarded); err != nil {
		return "", fmt.Errorf("greet peer at %s: %w", hostport, err)
	}
	transport, err := noise.New(noise.ID, key, nil)
	if err != nil {
		return "", fmt.Errorf("prepare handshake with %s: %w", hostport, err)
	}
	session, err := transport.WithSessionOptions(noise.DisablePeerIDCheck())
	if err != nil {
		return "", fmt.Errorf("prepare handshake with %s: %w", hostport, err)
	}
	conn, err := session.SecureOutbound(ctx, guarded, "")
	if err != nil {
		return "", fmt.Errorf("identify peer at %s: %w", hostport, err)
	}
	return conn.RemotePeer(), nil
}

// greeting is the first message of a libp2p peer, which it sends before any read. It is a length
// and the name of the protocol that selects all others.
const greeting = "\x13/multistream/1.0.0\n"

// greetedConn checks the first bytes of a connection. With another pre-shared key they decrypt to
// random data. Their first bytes could look like the length of an endless message, so no parser may
// read them.
type greetedConn struct {
	replayed
	checked bool
	err     error // ErrSecretDiffers, or the error of the read
}

func (c *greetedConn) Read(b []byte) (int, error) {
	if !c.checked {
		c.checked = true
		c.unread = make([]byte, len(greeting))
		_, c.err = io.ReadFull(c.Conn, c.unread)
		if c.err == nil && string(c.unread) != greeting {
			c.err = ErrSecretDiffers
		}
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.replayed.Read(b)
}

// selectNoise negotiates the security protocol. Any result except the expected replies and a lost
// connection means that the secrets differ.
func selectNoise(conn net.Conn) error {
	greeted := &greetedConn{replayed: replayed{Conn: conn}}
	_, err := multistream.SelectOneOf([]protocol.ID{noise.ID}, greeted)
	var netErr net.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(greeted.err, ErrSecretDiffers): // takes precedence over a write error
		return greeted.err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, &netErr):
		return err
	default:
		return fmt.Errorf("%w (%w)", ErrSecretDiffers, err)
	}
}
