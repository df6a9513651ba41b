package rest

import (
	"context"
	"io"
	"net/http"

	"github.com/gorilla/mux"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Moves are the cluster's adoptions and exports. Its errors have an HTTP status.
type Moves interface {
	// Start begins a move on this peer. If anywhere is set, it may connect to any address.
	Start(ctx context.Context, r wire.MoveRequest, anywhere bool) (wire.MoveStatus, error)
	List(ctx context.Context) ([]wire.MoveStatus, error)
	Get(ctx context.Context, id string) (wire.MoveStatus, error)
	Stop(ctx context.Context, id string) (wire.MoveStatus, error)
	// Problems returns the problems of one of this peer's moves, as JSON lines.
	Problems(of wire.MoveStatus) (io.ReadCloser, error)
}

func (a *handlers) startMove(r *http.Request) (any, error) {
	var body wire.MoveRequest
	if err := fault.ReadJSON(r, 2*wire.MoveListBytes, &body); err != nil {
		return nil, err
	}
	return a.Moves.Start(r.Context(), body, access.DialsAnywhere(r.Context()))
}

func (a *handlers) moves(r *http.Request) (any, error) {
	return a.Moves.List(r.Context())
}

func (a *handlers) move(r *http.Request) (any, error) {
	return a.Moves.Get(r.Context(), mux.Vars(r)["id"])
}

func (a *handlers) stopMove(r *http.Request) (any, error) {
	return a.Moves.Stop(r.Context(), mux.Vars(r)["id"])
}

// moveProblems is served by the peer that runs the move.
func (a *handlers) moveProblems(w http.ResponseWriter, r *http.Request) error {
	m, err := a.Moves.Get(r.Context(), mux.Vars(r)["id"])
	if err != nil {
		return err
	}
	r.Header.Set(member.Header, m.Peer)
	return a.addressed(func(w http.ResponseWriter, _ *http.Request) error {
		lines, err := a.Moves.Problems(m)
		if err != nil {
			return err
		}
		defer lines.Close()
		w.Header().Set("Content-Type", "application/x-ndjson")
		if _, err := io.Copy(w, lines); err != nil {
			panic(http.ErrAbortHandler) // lines are missing
		}
		return nil
	})(w, r)
}
