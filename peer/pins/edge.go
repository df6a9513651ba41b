package pins

import (
	"context"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// storingMembers lists the members that are not edges.
func (a *Allocator) storingMembers(ctx context.Context) ([]peer.ID, error) {
	everywhere := api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
	return a.holdings.Holders(ctx, api.Pin{PinOptions: everywhere})
}

// checkChosen returns an error if a request chooses an edge as a holder. It accepts an edge that
// the pin had already chosen, so that the pin's other options can still be changed.
func (a *Allocator) checkChosen(ctx context.Context, chosen, before []peer.ID) error {
	if len(chosen) == 0 {
		return nil
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return err
	}
	for _, id := range chosen {
		m, _ := cluster.Member(id)
		if m.Edge && !slices.Contains(before, id) {
			return badPin("user-allocations names %s, which is an edge and holds no pins; choose "+
				"another peer", id)
		}
	}
	return nil
}
