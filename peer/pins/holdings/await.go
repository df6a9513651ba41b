package holdings

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// maxAwait bounds the timeout of another member's await.
	maxAwait = 10 * time.Second
	// replyGrace is how long after its timeout an await still waits for the reply. It also bounds
	// the dial to a member that is not connected.
	replyGrace = 3 * time.Second
)

var errNoReply = errors.New("no answer in time")

// Await sends one await to a member, which may be this peer. The member replies as soon as it holds
// the pin, or when r.Timeout has passed.
func (h *Holdings) Await(ctx context.Context, id peer.ID,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	r.Origin = request.Pack(ctx)
	if id == h.o.Host.ID() {
		return h.awaitHere(ctx, r)
	}
	timed, cancel := context.WithTimeout(network.WithDialPeerTimeout(ctx, replyGrace),
		r.Timeout+replyGrace)
	defer cancel()
	reply, err := h.await.Call(timed, id, r)
	if err != nil && timed.Err() != nil && ctx.Err() == nil {
		return reply, errNoReply
	}
	return reply, err
}

func (h *Holdings) awaitHere(ctx context.Context,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	if err := h.o.Disks.Err(); err != nil {
		// Unchecked, because the copy may be the last one.
		return reconcile.AwaitReply{Unchecked: true, Error: err.Error()}, nil
	}
	ctx, span := request.Receive(ctx, r.Origin, h.o.Tracer, "hold")
	h.o.Logger.DebugContext(ctx, "asked to hold a pin", "cid", r.Cid)
	reply, err := h.o.Local.Await(ctx, r)
	span.Done(err)
	return reply, err
}

// serveAwait serves the await of another member. It fails only if it is cancelled. Other errors
// become part of the reply, so the asking member knows that this peer is alive.
func (h *Holdings) serveAwait(ctx context.Context, _ peer.ID,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	reply, err := h.awaitHere(ctx, r)
	if err == nil || ctx.Err() != nil {
		return reply, err
	}
	reply.Error = err.Error()
	reply.Full = errors.Is(err, syscall.ENOSPC)
	return reply, nil
}

// awaitRequestCodec sends the log index, the timeout in milliseconds, the CID and the origin.
func awaitRequestCodec() streamrpc.Codec[reconcile.AwaitRequest] {
	return streamrpc.Codec[reconcile.AwaitRequest]{
		Append: func(to []byte, r reconcile.AwaitRequest) []byte {
			to = binary.AppendUvarint(to, r.Index)
			to = binary.AppendUvarint(to, uint64(r.Timeout.Milliseconds()))
			return streamrpc.AppendBytes(streamrpc.AppendBytes(to, r.Cid.KeyString()), r.Origin)
		},
		Read: func(f *streamrpc.Fields) (r reconcile.AwaitRequest) {
			r.Index = f.Number("log index")
			milliseconds := min(f.Number("timeout"), uint64(maxAwait.Milliseconds()))
			r.Timeout = time.Duration(milliseconds) * time.Millisecond
			r.Cid = readCid(f)
			r.Origin = f.Text("origin", maxOrigin)
			return r
		},
	}
}

// awaitFlags returns the boolean fields of a reply, from the lowest bit of its flags upwards.
func awaitFlags(r *reconcile.AwaitReply) [7]*bool {
	return [...]*bool{&r.Held, &r.Gone, &r.Surplus, &r.Missing, &r.Unchecked, &r.Full, &r.Behind}
}

// awaitReplyCodec sends the flags, the number of blocks and the error text.
func awaitReplyCodec() streamrpc.Codec[reconcile.AwaitReply] {
	return streamrpc.Codec[reconcile.AwaitReply]{
		Append: func(to []byte, r reconcile.AwaitReply) []byte {
			var flags uint64
			for bit, set := range awaitFlags(&r) {
				if *set {
					flags |= 1 << bit
				}
			}
			to = binary.AppendUvarint(binary.AppendUvarint(to, flags), uint64(r.Blocks))
			return appendError(to, r.Error)
		},
		Read: func(f *streamrpc.Fields) (r reconcile.AwaitReply) {
			flags := f.Number("flags")
			for bit, set := range awaitFlags(&r) {
				*set = flags&(1<<bit) != 0
			}
			r.Blocks = int(f.Number("blocks") & math.MaxInt32)
			r.Error = readError(f)
			return r
		},
	}
}
