package rest

import (
	"context"
	"fmt"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

// Replicator decides about the holders of pins. peer.Peer implements it.
type Replicator interface {
	Replication(ctx context.Context) (api.Replication, error)
	ChangeReplication(ctx context.Context, change api.ReplicationChange) error
	SetDraining(ctx context.Context, id peer.ID, draining bool) error
}

func (h *handlers) replication(r *http.Request) (any, error) {
	return h.Replicator.Replication(r.Context())
}

func (h *handlers) changeReplication(r *http.Request) (any, error) {
	var change api.ReplicationChange
	if err := fault.ReadJSON(r, maxBody, &change); err != nil {
		return nil, fmt.Errorf("error decoding request body: %w", err)
	}
	if change == (api.ReplicationChange{}) {
		return nil, badRequest("the request changes nothing; set copies, balance, balance_rate or " +
			"drain_rate")
	}
	if err := h.Replicator.ChangeReplication(r.Context(), change); err != nil {
		return nil, err
	}
	return h.Replicator.Replication(r.Context())
}

// drain begins the drain of a member, or with DELETE ends it.
func (h *handlers) drain(r *http.Request) error {
	id, err := peerInPath(r)
	if err != nil {
		return err
	}
	return h.Replicator.SetDraining(r.Context(), id, r.Method != http.MethodDelete)
}
