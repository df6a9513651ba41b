package mirrors

import (
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

const maxRequestBytes = 16 << 10

// routes returns the routes in the REST API.
func (m *Mirrors) routes() []access.Route {
	read := access.Row{Needs: access.Read, On: "one's own mirrors"}
	remove := access.Row{Needs: access.Pin, On: read.On, Audited: true}
	change := remove
	change.Does = access.CallsHosts
	return []access.Route{
		{Pattern: "GET /mirrors", Row: read, Handle: fault.List(rest.Returns(m.serveList))},
		{Pattern: "POST /mirrors", Row: change, Handle: rest.Returns(m.serveChange)},
		{Pattern: "GET /mirrors/{name}", Row: read, Handle: rest.Returns(m.serveGet)},
		{Pattern: "POST /mirrors/{name}", Row: change, Handle: rest.Returns(m.serveChange)},
		{Pattern: "DELETE /mirrors/{name}", Row: remove, Handle: rest.Returns(m.serveRemove)},
	}
}

func (m *Mirrors) serveList(r *http.Request) (any, error) { return m.List(r.Context()) }

func (m *Mirrors) serveGet(r *http.Request) (any, error) {
	return m.Get(r.Context(), r.PathValue("name"))
}

func (m *Mirrors) serveChange(r *http.Request) (any, error) {
	var body api.MirrorRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	ctx := r.Context()
	if name := r.PathValue("name"); name != "" {
		return m.Change(ctx, name, body, access.DialsAnywhere(ctx))
	}
	return m.Start(ctx, body, access.DialsAnywhere(ctx))
}

func (m *Mirrors) serveRemove(r *http.Request) (any, error) {
	return m.Remove(r.Context(), r.PathValue("name"))
}
