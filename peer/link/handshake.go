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
	id, err := identify(ctx, hostport, key, secrets.Current())
	if spare := secrets.Spare(); spare != nil && errors.Is(err, ErrSecretDiffers) {
		if id, err := identify(ctx, hostport, key, spare); err == nil && secrets.isMember(id) {
			secrets.needSpare.Store(id, true)
			return id, nil
		}
	}
	secrets.needSpare.Delete(id)
	return id, err
}

func identify(ctx context.Context, hostport string, key crypto.PrivKey,
	secret []byte) (peer.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	var dialer net.Dialer
	raw, err := dialer.DialContext(ctx, "tcp", hostport)
	if err != nil {
		return "", fmt.Errorf("reach peer at %s: %w", hostport, err)
	}
	defer raw.Close()
	// Closing the connection unblocks the handshake's reads when ctx ends.
	defer context.AfterFunc(ctx, func() { raw.Close() })()

	guarded, err := pnet.NewProtectedConn(secret, raw)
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

// multistreamHeader is the first message that a libp2p peer sends on a connection, before it reads
// anything. It is the length-prefixed name of multistream, the protocol that negotiates all others.
const multistreamHeader = "\x13/multistream/1.0.0\n"

// headerCheckConn fails with ErrSecretDiffers unless a connection starts with the
// multistreamHeader. With another pre-shared key, the first bytes decrypt to random data. A parser
// could take those for the length of a huge message, and wait for it.
type headerCheckConn struct {
	replayConn
	checked bool
	// err is ErrSecretDiffers if the first bytes were wrong, or the error of reading them.
	err error
}

func (c *headerCheckConn) Read(b []byte) (int, error) {
	if !c.checked {
		c.checked = true
		c.unread = make([]byte, len(multistreamHeader))
		_, c.err = io.ReadFull(c.Conn, c.unread)
		if c.err == nil && string(c.unread) != multistreamHeader {
			c.err = ErrSecretDiffers
		}
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.replayConn.Read(b)
}

// selectNoise negotiates the noise security protocol. A network error is returned unchanged. Any
// unexpected reply is reported as ErrSecretDiffers.
func selectNoise(conn net.Conn) error {
	checked := &headerCheckConn{replayConn: replayConn{Conn: conn}}
	_, err := multistream.SelectOneOf([]protocol.ID{noise.ID}, checked)
	var netErr net.Error
	switch {
	case err == nil:
		return nil
	// Report wrong first bytes as ErrSecretDiffers, even if the negotiation returned a write error.
	case errors.Is(checked.err, ErrSecretDiffers):
		return checked.err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, &netErr):
		return err
	default:
		return fmt.Errorf("%w (%w)", ErrSecretDiffers, err)
	}
}
