package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"
	"golang.org/x/sync/singleflight"

	"github.com/underlay/underlay/internal/syncs"
)

// admissionTimeout is how long a stream waits for SetCheck to be called. It also bounds the opening
// of a stream on a peer's other connection, after the first connection has failed the check.
const admissionTimeout = 5 * time.Second

// maxKnownPeers bounds the peers that an Admission remembers. Beyond it, those without a connection
// are forgotten, because members that are replaced under a new ID never return.
const maxKnownPeers = 1024

var errNotAdmitted = errors.New("another process may have its identity")

// Check reports whether the process at the other end of a connection may act under its peer ID.
// known is set if an earlier connection with that ID has passed the check, and is remembered.
type Check func(conn network.Conn, known bool) bool

// Admission is a host whose streams, incoming and outgoing, use only connections that have passed a
// check. A copy of a peer, such as one on a cloned disk, has the same identity, so only its
// connection distinguishes it. A connection that has failed is checked again for its next stream.
type Admission struct {
	host.Host // the wrapped host, whose own streams skip the admission check

	check Check
	// ready is closed when SetCheck has been called.
	ready chan struct{}
	// running lets concurrent streams share one admission check of their connection. Its keys are
	// connection IDs.
	running singleflight.Group

	mu sync.Mutex
	// admitted has the IDs of the connections that have passed the check. A reference to a connection
	// would keep its buffers after it has closed.
	admitted map[peer.ID][]string
}

// NewAdmission wraps a host. The wrapper's streams block until SetCheck has been called.
func NewAdmission(h host.Host) *Admission {
	return &Admission{Host: h, ready: make(chan struct{}), admitted: map[peer.ID][]string{}}
}

// SetCheck sets the function that admits connections. That function must return within seconds.
// SetCheck must be called exactly once.
func (a *Admission) SetCheck(check Check) {
	a.check = check
	close(a.ready)
}

// SetStreamHandler implements host.Host.
func (a *Admission) SetStreamHandler(id protocol.ID, handle network.StreamHandler) {
	a.Host.SetStreamHandler(id, func(s network.Stream) {
		if !a.admits(s.Conn()) {
			_ = s.Reset()
			return
		}
		handle(s)
	})
}

// NewStream implements host.Host.
func (a *Admission) NewStream(ctx context.Context, id peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	s, err := a.Host.NewStream(ctx, id, protocols...)
	if err != nil || a.admits(s.Conn()) {
		return s, err
	}
	_ = s.Reset()
	// The stream's connection was not admitted, and libp2p would choose it again. Try the peer's other
	// connections, so that a copy of a peer cannot make the original unreachable.
	conns := a.Network().ConnsToPeer(id)
	i := slices.IndexFunc(conns, func(c network.Conn) bool { return c != s.Conn() && a.admits(c) })
	if i < 0 {
		return nil, fmt.Errorf("open stream to peer %s: %w", id, errNotAdmitted)
	}
	ctx, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	s, err = SingleConnHost(a.Host, conns[i]).NewStream(ctx, id, protocols...)
	if err != nil {
		return nil, err
	}
	// Clear the deadline that SingleConnHost has set, because ctx should bound only the opening of the
	// stream.
	_ = s.SetDeadline(time.Time{})
	return s, nil
}

// admits reports whether a connection may carry streams. It runs the check unless the connection
// has already passed it.
func (a *Admission) admits(conn network.Conn) bool {
	connID := conn.ID()
	a.mu.Lock()
	conns, known := a.admitted[conn.RemotePeer()]
	passed := slices.Contains(conns, connID)
	a.mu.Unlock()
	if passed {
		return true
	}
	if !syncs.Await(context.Background(), a.ready, admissionTimeout) {
		return false
	}
	_, err, _ := a.running.Do(connID, func() (any, error) {
		if !a.check(conn, known) {
			return nil, errNotAdmitted
		}
		a.remember(conn)
		return nil, nil
	})
	return err == nil
}

// remember records an admitted connection, and forgets the closed ones of its peer.
func (a *Admission) remember(conn network.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.admitted) >= maxKnownPeers {
		maps.DeleteFunc(a.admitted, func(id peer.ID, _ []string) bool {
			return len(a.Network().ConnsToPeer(id)) == 0
		})
	}
	id, kept := conn.RemotePeer(), []string{conn.ID()}
	for _, open := range a.Network().ConnsToPeer(id) {
		if open != conn && slices.Contains(a.admitted[id], open.ID()) {
			kept = append(kept, open.ID())
		}
	}
	a.admitted[id] = kept
}

// SingleConnHost returns a host whose streams all use one connection. It thus reaches one
// particular process, even if two have the same identity.
func SingleConnHost(h host.Host, conn network.Conn) host.Host { return singleConnHost{h, conn} }

type singleConnHost struct {
	host.Host
	conn network.Conn
}

// NewStream implements host.Host. The deadline of ctx applies to the whole stream.
func (h singleConnHost) NewStream(ctx context.Context, _ peer.ID,
	protocols ...protocol.ID) (network.Stream, error) {
	s, err := h.conn.NewStream(ctx)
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
