package rest

import (
	"context"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
)

// Found shows whether the public network finds content.
type Found interface {
	// Announcements returns the last announcement of a pin by each member that makes them.
	Announcements(ctx context.Context, c api.Cid) ([]*wire.Announcement, error)
	// Check looks for a CID or name as a stranger would.
	Check(ctx context.Context, target string) (wire.Check, error)
}

func (a *handlers) announcements(w http.ResponseWriter, r *http.Request) error {
	c, err := cidParam(r)
	if err != nil {
		return err
	}
	pin, err := a.Cluster.PinGet(r.Context(), c)
	if err != nil {
		return err
	}
	all, err := a.Found.Announcements(r.Context(), pin.Cid)
	return reply(w, all, err)
}

func (a *handlers) checkFound(w http.ResponseWriter, r *http.Request) error {
	result, err := a.Found.Check(r.Context(), r.URL.Query().Get("name"))
	return reply(w, result, err)
}
