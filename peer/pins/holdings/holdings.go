// Package holdings asks the members for the status of pins: whether a member holds a pin yet, the
// status of all pins on all members, and each change of that status.
//
// Promise: a member that fails, is slow or has left never blocks an answer about the others; its
// part of the answer is an error. Memory does not grow with the number of pins.
//
// Not promised: decisions about holders. Package placement makes them.
//
// Start reading at [Holdings]; survey.go merges the members' answers. awaitwire.go and
// surveywire.go define the messages, which members of earlier versions must keep understanding.
// They have streams of their own, because they are too frequent for link.Question.
package holdings

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// Local provides the status of pins on this peer, see [reconcile.Reconciler].
type Local interface {
	Self() api.PinInfoShort
	Await(ctx context.Context, r reconcile.AwaitRequest) (reconcile.AwaitReply, error)
	Follow(ctx context.Context, f func(reconcile.Change) error) error
	Unsettled(ctx context.Context, s reconcile.Survey,
		differs func(api.PinInfo, pinstatus.Progress) error, passed func(api.Cid) error) error
}

// Options configure Holdings. All but WithoutEdges and Tracer are required.
type Options struct {
	Host   host.Host // of the private network
	Pinset *consensus.Consensus
	Local  Local
	// LastKnown describes an unresponsive member.
	LastKnown func(context.Context, peer.ID) api.PinInfoShort
	// Alive reports whether a member answers.
	Alive func(peer.ID) bool
	// WithoutEdges returns those of some peers that are not edges; nil: there are no edges.
	WithoutEdges func(context.Context, []peer.ID) ([]peer.ID, error)
	// AckReplicas is the number of holders of an acknowledged pin.
	AckReplicas func() int
	// Stalled is how long a holder may make no progress before a wait for it fails.
	Stalled func() time.Duration
	Logger  *slog.Logger // logs the questions of other members
	Tracer  trace.Tracer // nil: no traces
}

// Holdings asks the members about pins, and answers their questions. Its methods may be called from
// any goroutine.
type Holdings struct {
	o      Options
	awaits *awaitClient
	gate   *link.Gate // for the questions of other members
}

// Open starts to answer the other members. Close must be called, before the host closes.
func Open(o Options) *Holdings {
	h := &Holdings{o: o, awaits: newAwaitClient(o.Host), gate: link.NewGate()}
	o.Host.SetStreamHandler(awaitProtocol, behind(h.gate, await(h.answerAwait).serve))
	o.Host.SetStreamHandler(surveyProtocol, behind(h.gate, h.answerSurvey))
	o.Host.SetStreamHandler(changesProtocol, behind(h.gate, h.sendChanges))
	return h
}

// Close cancels all questions and answers, and waits for their goroutines.
func (h *Holdings) Close() error {
	for _, id := range []protocol.ID{awaitProtocol, surveyProtocol, changesProtocol} {
		h.o.Host.RemoveStreamHandler(id)
	}
	h.gate.Close()
	h.awaits.close()
	return nil
}

// behind returns the handler that serves streams until the gate closes. Only peers with the cluster
// secret reach it. serve returns when the stream or its context ends.
func behind(gate *link.Gate, serve func(context.Context, network.Stream)) network.StreamHandler {
	return func(stream network.Stream) {
		err := gate.Run(context.Background(), func(ctx context.Context) error {
			defer context.AfterFunc(ctx, func() { _ = stream.Reset() })()
			serve(ctx, stream)
			return nil
		})
		if err != nil {
			_ = stream.Reset()
		}
	}
}

// Await asks a member, which may be this peer, once whether it holds a pin. The answer comes when
// it does, or when the request times out.
func (h *Holdings) Await(ctx context.Context, id peer.ID,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	r.Origin = request.Pack(ctx)
	if id == h.o.Host.ID() {
		return h.answerAwait(ctx, r)
	}
	return h.awaits.ask(ctx, id, r)
}

func (h *Holdings) answerAwait(ctx context.Context,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	ctx, span := request.Receive(ctx, r.Origin, h.o.Tracer, "hold")
	h.o.Logger.DebugContext(ctx, "asked to hold a pin", "cid", r.Cid)
	reply, err := h.o.Local.Await(ctx, r)
	span.Done(err)
	return reply, err
}
