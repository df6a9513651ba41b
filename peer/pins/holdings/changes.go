package holdings

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// changesProtocol streams a peer's status changes, one JSON object per line. The other side first
// sends one line with the origin of its request, see request.Pack.
const changesProtocol protocol.ID = "/underlay/changes/1"

// Follow calls f with the status changes of a member, which may be this peer, from now on. It
// returns when f fails, ctx ends or the member is lost.
func (h *Holdings) Follow(ctx context.Context, id peer.ID, f func(reconcile.Change) error) error {
	if id == h.o.Host.ID() {
		return h.o.Local.Follow(ctx, f)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := h.open(ctx, id, changesProtocol, []byte(request.Pack(ctx)+"\n"))
	if err != nil {
		return fmt.Errorf("follow peer %s: %w", id, err)
	}
	for lines := json.NewDecoder(stream); err == nil; {
		var change reconcile.Change
		if err = lines.Decode(&change); err == nil {
			if err := f(change); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("follow peer %s: %w", id, err)
}

// sendChanges sends this peer's status changes until the other side ends the stream.
func (h *Holdings) sendChanges(ctx context.Context, stream network.Stream) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stream.Reset()
	running.Go(func() {
		defer cancel()
		in := bufio.NewReaderSize(stream, maxOrigin)
		origin, _, _ := in.ReadLine() // any error recurs below
		asked, span := request.Receive(ctx, string(origin), h.o.Tracer, "tell changes")
		h.o.Logger.DebugContext(asked, "asked for changes of pin status")
		_, err := io.Copy(io.Discard, in) // returns when the stream ends
		span.Done(err)
	})
	// Every error here means that the stream has ended, so there is no one to report it to.
	_ = h.o.Local.Follow(ctx, func(c reconcile.Change) error {
		line, err := json.Marshal(c)
		if err == nil {
			err = stream.SetWriteDeadline(time.Now().Add(sendLimit))
		}
		if err == nil {
			_, err = stream.Write(append(line, '\n'))
		}
		return err
	})
}
