package holdings

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// Follow calls f with the status changes of a member, which may be this peer, from now on. It
// returns when f fails, ctx ends or the member is lost.
func (h *Holdings) Follow(ctx context.Context, id peer.ID, f func(reconcile.Change) error) error {
	if id == h.o.Host.ID() {
		return h.o.Local.Follow(ctx, f)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	feed, err := h.changes.Open(withoutDial(ctx), id, request.Pack(ctx))
	if err != nil {
		return fmt.Errorf("follow peer %s: %w", id, err)
	}
	for lines := json.NewDecoder(feed); ; {
		var change reconcile.Change
		if err := lines.Decode(&change); err != nil {
			return fmt.Errorf("follow peer %s: %w", id, err)
		}
		if err := f(change); err != nil {
			return err
		}
	}
}

// serveChanges writes this peer's status changes until ctx ends, one JSON object per line.
func (h *Holdings) serveChanges(ctx context.Context, origin string, to io.Writer) error {
	ctx, span := request.Receive(ctx, origin, h.o.Tracer, "tell changes")
	h.o.Logger.DebugContext(ctx, "asked for changes of pin status")
	lines := json.NewEncoder(to)
	err := h.o.Local.Follow(ctx, func(c reconcile.Change) error { return lines.Encode(c) })
	span.Done(err)
	return err
}
