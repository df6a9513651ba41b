package rest

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	"github.com/underlay/underlay/api"
)

// ColdStores lists and removes the stores in the places of the members' cold packs.
type ColdStores interface {
	List(context.Context) (api.ColdStores, error)
	Remove(ctx context.Context, id string, force bool) error
}

func (h *handlers) coldStores(r *http.Request) (any, error) { return h.Cold.List(r.Context()) }

func (h *handlers) removeColdStore(r *http.Request) error {
	force, err := BoolParam(r, "force")
	if err != nil {
		return err
	}
	return h.Cold.Remove(r.Context(), mux.Vars(r)["store"], force)
}
