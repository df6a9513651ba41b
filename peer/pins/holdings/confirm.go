package holdings

import (
	"context"
	"errors"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/quickest"
)

// confirmTimeout is how long Confirmed waits for a holder to complete its copy.
const confirmTimeout = time.Second

// Confirmed reports whether other holders have the minimum number of copies of a pin, as of a log
// index. This peer may then remove its own copy. A failing or slow holder does not count. A pin
// that is replicated to every peer needs AckReplicas copies; only an edge removes its copy of such
// a pin. A single copy counts only after its holder has read it, which may take long.
func (h *Holdings) Confirmed(ctx context.Context, pin clusterapi.Pin, index uint64) bool {
	holders, err := h.Holders(ctx, pin)
	if err != nil {
		return false
	}
	need := max(pin.ReplicationFactorMin, 1)
	if pin.IsPinEverywhere() {
		need = max(min(h.o.AckReplicas(), len(holders)), 1)
	}
	var others []peer.ID
	for _, id := range holders {
		if id != h.o.Host.ID() && h.o.Alive(id) && h.o.Pinset.RaftConfig.IsMember(id) {
			others = append(others, id)
		}
	}
	if len(others) < need {
		return false
	}
	req := reconcile.AwaitRequest{Cid: pin.Cid, Index: index, Timeout: confirmTimeout}
	return need == 1 && len(others) > 1 && h.confirm(ctx, req, others, 2) ||
		h.confirm(ctx, req, others, need)
}

// confirm reports whether enough of the members hold a pin.
func (h *Holdings) confirm(ctx context.Context, req reconcile.AwaitRequest, others []peer.ID,
	need int) bool {
	holds := func(ctx context.Context, id peer.ID) error {
		reply, err := h.Await(ctx, id, req)
		if err == nil && reply.Held && need == 1 {
			reply.Held, err = h.o.ReadBack(ctx, id, req.Cid)
		}
		if err == nil && !reply.Held {
			return errNoCopy
		}
		return err
	}
	held, _ := h.ranking.Send(ctx, quickest.Request{Members: others, Need: need, Call: holds})
	return held >= need
}

var errNoCopy = errors.New("the holder has no complete copy")

// IsMissing reports whether a member says that it does not hold a pin now. A member that does not
// reply may hold it.
func (h *Holdings) IsMissing(ctx context.Context, id peer.ID, c clusterapi.Cid) bool {
	reply, err := h.Await(ctx, id, reconcile.AwaitRequest{Cid: c, Timeout: lookupTimeout})
	return err == nil && !reply.Held && !reply.Surplus && !reply.Unchecked
}

// lookupTimeout is the timeout of an await that only checks for a pin, without waiting for its
// fetch.
const lookupTimeout = 100 * time.Millisecond

// Holders returns the peers whose copies of a pin count. An edge is never among them, even if the
// pin still lists it.
func (h *Holdings) Holders(ctx context.Context, pin clusterapi.Pin) ([]peer.ID, error) {
	if !pin.IsPinEverywhere() && len(pin.Allocations) > 0 {
		return h.withoutEdges(ctx, pin.Allocations)
	}
	members, err := h.o.Pinset.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, err
	}
	return h.withoutEdges(ctx, members)
}

func (h *Holdings) withoutEdges(ctx context.Context, ids []peer.ID) ([]peer.ID, error) {
	if h.o.WithoutEdges == nil {
		return slices.Clone(ids), nil
	}
	return h.o.WithoutEdges(ctx, ids)
}
