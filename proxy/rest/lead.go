package rest

import (
	"context"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"
)

// LeaderSelector lets an operator choose the leader. lead.Selector implements it.
type LeaderSelector interface {
	Choose(ctx context.Context, id peer.ID) error
	Release(ctx context.Context) error
}

func (a *handlers) chooseLeader(r *http.Request) error {
	id, err := peerInPath(r)
	if err != nil {
		return err
	}
	return a.LeaderSelector.Choose(r.Context(), id)
}

func (a *handlers) releaseLeader(r *http.Request) error {
	return a.LeaderSelector.Release(r.Context())
}
