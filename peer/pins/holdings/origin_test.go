package holdings

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
)

// origins is a log handler that records the request IDs of incoming calls.
type origins struct {
	mu   sync.Mutex
	seen map[string]string
}

func (o *origins) Enabled(context.Context, slog.Level) bool { return true }
func (o *origins) WithAttrs([]slog.Attr) slog.Handler       { return o }
func (o *origins) WithGroup(string) slog.Handler            { return o }
func (o *origins) Handle(ctx context.Context, r slog.Record) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if strings.HasPrefix(r.Message, "asked") {
		o.seen[request.ID(ctx)] = r.Message
	}
	return nil
}

func (o *origins) of(id string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.seen[id]
}

// settled is a peer that holds all its pins.
type settled struct{}

func (settled) Self() clusterapi.PinInfoShort { return clusterapi.PinInfoShort{PeerName: "settled"} }
func (settled) Await(context.Context, reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	return reconcile.AwaitReply{Held: true}, nil
}
func (settled) Follow(ctx context.Context, _ func(reconcile.Change) error) error {
	<-ctx.Done()
	return ctx.Err()
}
func (settled) EachPending(context.Context, reconcile.StatusQuery,
	func(clusterapi.PinInfo, pinstatus.Progress) error, func(clusterapi.Cid) error) error {
	return nil
}

func open(t testing.TB, h host.Host, local Local, log slog.Handler) *Holdings {
	t.Helper()
	opened := Open(Options{Host: h, Local: local, Logger: slog.New(log),
		LastKnown: func(context.Context,
			peer.ID) clusterapi.PinInfoShort {
			return clusterapi.PinInfoShort{}
		}})
	t.Cleanup(func() {
		if err := opened.Close(); err != nil {
			t.Error(err)
		}
	})
	return opened
}

// query reads a whole reply.
func query(t testing.TB, from *Holdings, to host.Host, id string) {
	t.Helper()
	ctx, cancel := context.WithCancel(request.WithID(t.Context(), id))
	defer cancel()
	reply := from.requestReport(ctx, to.ID(), reconcile.StatusQuery{}, nil)
	if reply.statusOf(clusterapi.PinCid(someCID(t))); !reply.complete || reply.self.PeerName != "settled" {
		t.Fatalf("got %+v", reply)
	}
}

// Every call carries the ID of the client request that caused it.
func TestCallsCarryTheOrigin(t *testing.T) {
	seen := &origins{seen: make(map[string]string)}
	a, b := connect(t, settled{}, seen)
	there := b.o.Host
	query(t, a, there, "status")
	if got := seen.of("status"); got != "asked for the status of pins" {
		t.Errorf("a survey: %q", got)
	}
	reply, err := a.Await(request.WithID(t.Context(), "wait"), there.ID(),
		reconcile.AwaitRequest{Cid: someCID(t)})
	if got := seen.of("wait"); err != nil || !reply.Held || got != "asked to hold a pin" {
		t.Errorf("a wait: %+v, %v, %q", reply, err, got)
	}
	ctx, cancel := context.WithCancel(request.WithID(t.Context(), "events"))
	var following sync.WaitGroup
	following.Go(func() {
		_ = a.Follow(ctx, there.ID(), func(reconcile.Change) error { return nil })
	})
	testkit.Await(t, "the question for changes arrives", func() bool {
		return seen.of("events") == "asked for changes of pin status"
	})
	cancel()
	following.Wait()
}
