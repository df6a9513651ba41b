package holdings

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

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
