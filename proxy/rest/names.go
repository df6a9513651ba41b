package rest

import (
	"context"
	"net/http"

	"github.com/gorilla/mux"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

// Names are the published names. An address is a label, a host name or an IPNS name; for History,
// an empty one means all names. The errors have an HTTP status.
type Names interface {
	List(ctx context.Context) ([]wire.Name, error)
	Get(ctx context.Context, address string) (wire.Name, error)
	Change(ctx context.Context, address string, r wire.NameRequest) (wire.Name, error)
	History(ctx context.Context, address string, limit int) ([]wire.NameChange, error)
	Domains(ctx context.Context, address string) ([]wire.Domain, error)
	Remove(ctx context.Context, address string) error
}

// nameBytes is the limit of the body of POST /names/NAME.
const nameBytes = 64 << 10

func (a *handlers) names(r *http.Request) (any, error) {
	all, err := a.Names.List(r.Context())
	return append([]wire.Name{}, all...), err
}

func (a *handlers) name(r *http.Request) (any, error) {
	return a.Names.Get(r.Context(), mux.Vars(r)["name"])
}

func (a *handlers) changeName(r *http.Request) (any, error) {
	var body wire.NameRequest
	if err := fault.ReadJSON(r, nameBytes, &body); err != nil {
		return nil, err
	}
	return a.Names.Change(r.Context(), mux.Vars(r)["name"], body)
}

func (a *handlers) removeName(r *http.Request) error {
	return a.Names.Remove(r.Context(), mux.Vars(r)["name"])
}

func (a *handlers) nameHistory(r *http.Request) (any, error) {
	limit, err := limitParam(r, 100, maxLimit)
	if err != nil {
		return nil, err
	}
	return a.Names.History(r.Context(), mux.Vars(r)["name"], limit)
}

func (a *handlers) nameDomains(r *http.Request) (any, error) {
	return a.Names.Domains(r.Context(), mux.Vars(r)["name"])
}
