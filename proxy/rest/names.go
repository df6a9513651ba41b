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

func (a *handlers) names(w http.ResponseWriter, r *http.Request) error {
	all, err := a.Names.List(r.Context())
	return reply(w, append([]wire.Name{}, all...), err)
}

func (a *handlers) name(w http.ResponseWriter, r *http.Request) error {
	n, err := a.Names.Get(r.Context(), mux.Vars(r)["name"])
	return reply(w, n, err)
}

func (a *handlers) changeName(w http.ResponseWriter, r *http.Request) error {
	var body wire.NameRequest
	if err := fault.ReadJSON(w, r, nameBytes, &body); err != nil {
		return err
	}
	n, err := a.Names.Change(r.Context(), mux.Vars(r)["name"], body)
	return reply(w, n, err)
}

func (a *handlers) removeName(w http.ResponseWriter, r *http.Request) error {
	if err := a.Names.Remove(r.Context(), mux.Vars(r)["name"]); err != nil {
		return err
	}
	return writeEmpty(w)
}

func (a *handlers) nameHistory(w http.ResponseWriter, r *http.Request) error {
	limit, err := limitParam(r, 100, maxLimit)
	if err != nil {
		return err
	}
	changes, err := a.Names.History(r.Context(), mux.Vars(r)["name"], limit)
	return reply(w, changes, err)
}

func (a *handlers) nameDomains(w http.ResponseWriter, r *http.Request) error {
	checked, err := a.Names.Domains(r.Context(), mux.Vars(r)["name"])
	return reply(w, checked, err)
}
