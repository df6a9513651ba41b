package kept

// When support for release 0.4 ends, delete this file and the fields Method.old and Feed.old.
//
// Members of 0.4 have no kept streams. A new stream therefore offers two protocols, and the other
// peer chooses. Nothing remembers that choice, because any restart may change a peer's release.

import (
	"context"
	"io"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// fallback makes one call on a new stream of an older protocol.
type fallback[Q, A any] struct {
	// protocol is the older protocol. It is empty if the call has no fallback.
	protocol protocol.ID
	call     func(context.Context, network.Stream, Q) (A, error)
}

// offer returns the protocols for a new stream, the preferred one first.
func (e *Endpoint) offer(old protocol.ID) []protocol.ID {
	if old == "" {
		return []protocol.ID{e.protocol}
	}
	return []protocol.ID{e.protocol, old}
}

// FallBack sets the function that calls a peer that speaks only an older protocol. The function
// gets a new stream of that protocol, and must close it. FallBack must precede the first Call.
func (m *Method[Q, A]) FallBack(old protocol.ID,
	call func(context.Context, network.Stream, Q) (A, error)) {
	m.old = fallback[Q, A]{old, call}
}

// FallBack sets the function that opens the feed on a peer that speaks only an older protocol. The
// function gets a new stream of that protocol, and must close it when its context ends.
func (f *Feed[Q]) FallBack(old protocol.ID,
	open func(context.Context, network.Stream, Q) (io.Reader, error)) {
	f.old = fallback[Q, io.Reader]{old, open}
}

// FallBackToGorpc lets the method call an older peer through a gorpc method that has the same
// request and reply.
func (m *Method[Q, A]) FallBackToGorpc(old protocol.ID, service, name string) {
	m.FallBack(old, func(ctx context.Context, s network.Stream, in Q) (A, error) {
		return CallGorpc[A](ctx, s, service, name, in)
	})
}

// CallGorpc makes one gorpc call on a new stream, and closes the stream.
func CallGorpc[A any](ctx context.Context, s network.Stream, service, name string,
	in any) (none A, _ error) {
	// The reply is decoded into its own variable, because gorpc may still write to it after an error.
	out := new(A)
	client := rpc.NewClient(streamHost{stream: s}, s.Protocol())
	if err := client.CallContext(ctx, s.Conn().RemotePeer(), service, name, in, out); err != nil {
		return none, err
	}
	return *out, nil
}

// streamHost is a host.Host that gives gorpc's client a stream that is already open. It implements
// only ID and NewStream, because that client calls nothing else.
type streamHost struct {
	// The embedded Host is nil, and only completes the interface.
	host.Host
	stream network.Stream
}

// ID implements host.Host.
func (h streamHost) ID() peer.ID { return h.stream.Conn().LocalPeer() }

// NewStream implements host.Host.
func (h streamHost) NewStream(context.Context, peer.ID, ...protocol.ID) (network.Stream, error) {
	return h.stream, nil
}
