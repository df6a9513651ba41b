// Package holdings asks the members for the status of pins. Its nouns:
//
//   - An *await* asks one member whether it holds a pin, and waits for that up to a timeout.
//   - A *query* asks one member for the status of many pins. The member's reply is its *report*.
//   - A *change* is the status of a pin on a member after an attempt to fetch it.
//   - The *origin* of these three identifies the client's request in logs and traces.
//   - A *substitute* is a further holder that a pin gets because one of its holders is failing.
//   - A member's *description* is the part of a status that is the same for all pins, such as the
//     member's name.
//   - A *persistent stream* is a libp2p stream that stays open for many calls, see package
//     streamrpc.
//
// Promise: a member that fails, is slow or has left never blocks the results of the others; its own
// result is an error. Memory does not grow with the number of pins.
//
// Not promised: decisions about holders. Package placement makes them.
//
// Start reading at [Open]; wait.go waits for the copies of a write, and query.go merges the
// reports. The messages in await.go, querywire.go and changes.go travel on persistent streams, and
// are a protocol between releases.
package holdings

import (
	"context"
	"log/slog"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/quickest"
)

const holdingsProtocol = "/underlay/holdings/1"

// Local provides the status of pins on this peer, see [reconcile.Reconciler].
type Local interface {
	Self() clusterapi.PinInfoShort
	Await(ctx context.Context, r reconcile.AwaitRequest) (reconcile.AwaitReply, error)
	Follow(ctx context.Context, f func(reconcile.Change) error) error
	EachPending(ctx context.Context, s reconcile.StatusQuery,
		differs func(clusterapi.PinInfo, pinstatus.Progress) error,
		passed func(clusterapi.Cid) error) error
}

// Options configure Holdings. All but Disks, WithoutEdges and Tracer are required.
type Options struct {
	Host   host.Host // the libp2p host of the cluster's private network
	Pinset *consensus.Consensus
	Local  Local
	// LastKnown returns the last known description of a member, without sending it a request.
	LastKnown func(context.Context, peer.ID) clusterapi.PinInfoShort
	// Alive reports whether a member replies.
	Alive func(peer.ID) bool
	// Disks watches the volumes of this peer, which confirms no copy while one is sick.
	Disks *disk.Watch
	// WithoutEdges removes the edges from a list of peers. If it is nil, there are no edges.
	WithoutEdges func(context.Context, []peer.ID) ([]peer.ID, error)
	// ReadBack is readback.Reads.Pin.
	ReadBack func(context.Context, peer.ID, clusterapi.Cid) (intact bool, err error)
	// AckReplicas is the number of copies that a write waits for.
	AckReplicas func() int
	// StallTimeout is how long a holder may make no progress before a wait for it fails.
	StallTimeout func() time.Duration
	Logger       *slog.Logger // logs the requests of other members
	Tracer       trace.Tracer // nil disables tracing
}

// Holdings asks the members about pins, and serves their requests. Its methods may be called from
// any goroutine.
type Holdings struct {
	o        Options
	endpoint *streamrpc.Endpoint
	await    *streamrpc.Method[reconcile.AwaitRequest, reconcile.AwaitReply]
	query    *streamrpc.Feed[queryRequest]
	changes  *streamrpc.Feed[string] // the feed of status changes; a request carries only its origin
	ranking  quickest.Ranking
}

// Open starts to serve the other members. Close must be called, before the host closes.
func Open(o Options) *Holdings {
	// Members act as the operator, because they know the cluster secret.
	e := streamrpc.NewEndpoint(authz.AsOperator(context.Background()), o.Host, holdingsProtocol)
	h := &Holdings{o: o, endpoint: e}
	h.await = streamrpc.NewMethod(e, "await", awaitRequestCodec(), awaitReplyCodec(), h.serveAwait)
	h.query = streamrpc.NewFeed(e, "survey", queryCodec(), reportTimeout, h.serveQuery)
	h.changes = streamrpc.NewFeed(e, "changes", streamrpc.JSON[string](), 0, h.serveChanges)
	e.Listen()
	return h
}

// Close cancels the requests to and from other members, and waits for their goroutines.
func (h *Holdings) Close() error {
	h.endpoint.Close()
	return nil
}

// withoutDial makes a request fail at once if its member is not connected. Live members stay
// connected, so an unconnected member is down.
func withoutDial(ctx context.Context) context.Context {
	return network.WithNoDial(ctx, "members stay connected")
}
