package rest

import (
	"context"
	"net/http"

	"github.com/underlay/underlay/api"
)

// Upgrader finishes the cluster's upgrade. peer.Peer implements it.
type Upgrader interface {
	FinishUpgrade(ctx context.Context) (api.Upgrade, error)
}

func (a *handlers) finishUpgrade(r *http.Request) (any, error) {
	return a.Upgrader.FinishUpgrade(r.Context())
}
