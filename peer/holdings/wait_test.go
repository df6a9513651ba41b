package holdings

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/pause"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/reconcile"
)

// fullPeer is a peer whose attempts at all pins have found no room.
type fullPeer struct{ settled }

func (fullPeer) Await(ctx context.Context, r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	pause.For(ctx, r.Timeout)
	return reconcile.AwaitReply{Error: "fetch: " + blocks.ErrFull.Error()}, nil
}

func TestNoWaitForAFullHolder(t *testing.T) {
	here, _ := connectedHosts(t)
	h := Open(Options{Host: here, Local: fullPeer{}, Logger: slog.New(slog.DiscardHandler),
		Stalled: func() time.Duration { return time.Hour }})
	defer h.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := h.Wait(ctx, here.ID(), Receipt{Pin: api.PinCid(someCID(t))})
	if err == nil || !strings.Contains(err.Error(), "no room") {
		t.Errorf("got %v, want the holder's error", err)
	}
}
