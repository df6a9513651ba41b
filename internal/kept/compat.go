package kept

// This file can be deleted with support for release 0.4, together with the fields named old.
//
// Members of 0.4 have no kept streams. A new stream therefore offers two protocols, and the other
// peer chooses. Nothing remembers that choice, because any restart may change a peer's release.

import (
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// fallback makes one call on a new stream of an older protocol.
type fallback[Q, A any] struct {
	protocol protocol.ID // empty: there is none
	call     func(context.Context, network.Stream, Q) (A, error)
}

// offer returns the protocols for a new stream, the preferred one first.
func (e *Endpoint) offer(old protocol.ID) []protocol.ID {
	if old == "" {
		return []protocol.ID{e.protocol}
	}
	return []protocol.ID{e.protocol, old}
}

// FallBack sets the way to call a peer that speaks only an older protocol. call gets a new stream
// of that protocol, and must close it. FallBack must precede the first Call.
func (m *Method[Q, A]) FallBack(old protocol.ID,
	call func(context.Context, network.Stream, Q) (A, error)) {
	m.old = fallback[Q, A]{old, call}
}

// FallBack is like Method.FallBack. open must close the stream when its context ends.
func (f *Feed[Q]) FallBack(old protocol.ID,
	open func(context.Context, network.Stream, Q) (io.Reader, error)) {
	f.old = fallback[Q, io.Reader]{old, open}
}
