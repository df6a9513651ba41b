package moves

import (
	"io"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// routes returns the routes in the REST API.
func (m *Moves) routes() []access.Route {
	read := access.Row{Needs: access.Admin, On: "the cluster"}
	manage := access.Row{Needs: access.Admin, On: "the cluster", Audited: true}
	start := manage
	start.Does = access.CallsHosts + ", reads and writes files of its machine"
	return []access.Route{
		{Pattern: "GET /moves", Row: read, Handle: fault.List(rest.Returns(m.serveList))},
		{Pattern: "POST /moves", Row: start, Handle: rest.Returns(m.serveStart)},
		{Pattern: "GET /moves/{id}", Row: read, Handle: rest.Returns(m.serveStatus)},
		{Pattern: "DELETE /moves/{id}", Row: manage, Handle: rest.Returns(m.serveStop)},
		{Pattern: "GET /moves/{id}/problems", Row: read,
			Handle: fault.List(m.serveProblems), Forwarded: true},
	}
}

func (m *Moves) serveStart(r *http.Request) (any, error) {
	var body api.MoveRequest
	if err := fault.ReadJSON(r, 2*api.MoveListBytes, &body); err != nil {
		return nil, err
	}
	return m.Start(r.Context(), body, access.DialsAnywhere(r.Context()))
}

func (m *Moves) serveList(r *http.Request) (any, error) {
	return m.List(r.Context())
}

func (m *Moves) serveStatus(r *http.Request) (any, error) {
	return m.Get(r.Context(), r.PathValue("id"))
}

func (m *Moves) serveStop(r *http.Request) (any, error) {
	return m.Stop(r.Context(), r.PathValue("id"))
}

// serveProblems sends all problems of a move, from the peer that runs the move.
func (m *Moves) serveProblems(w http.ResponseWriter, r *http.Request) error {
	status, err := m.Get(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	open := func() (io.ReadCloser, error) { return m.Problems(status) }
	return rest.LinesOn(m.o.Members, m.o.Logger, status.Peer, open)(w, r)
}
