package sites

import (
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// maxRequestBytes is the limit of the body of POST /names/NAME.
const maxRequestBytes = 64 << 10

// routes returns the routes in the REST API.
func (s *Sites) routes() []access.Route {
	read := access.Row{Needs: access.Read, On: "names"}
	check := access.Row{Needs: access.Read, On: "names", Does: access.CallsHosts}
	write := access.Row{Needs: access.Add | access.Pin, On: "names", Does: access.QueriesNetwork,
		Audited: true}
	walk := access.Row{Needs: access.Read, On: "names", Does: access.QueriesNetwork}
	try := access.Row{Needs: access.Add | access.Pin, On: "names", Does: access.QueriesNetwork}
	export := access.Row{Needs: access.Add | access.Pin, On: "one's own keys", Audited: true}
	return []access.Route{
		{Pattern: "GET /names", Row: read, Handle: fault.List(rest.Returns(s.serveList))},
		{Pattern: "GET /names/{name}", Row: read, Handle: rest.Returns(s.serveName)},
		{Pattern: "GET /names/{name}/history", Row: read,
			Handle: fault.List(rest.Returns(s.serveHistory), "limit")},
		{Pattern: "GET /names/{name}/domains", Row: check,
			Handle: fault.List(rest.Returns(s.serveDomains))},
		{Pattern: "GET /names/{name}/blocks", Row: walk,
			Handle: fault.List(rest.Returns(s.serveBlocks), "at")},
		{Pattern: "GET /history/names", Row: read,
			Handle: fault.List(rest.Returns(s.serveHistory), "limit")},
		{Pattern: "POST /names/{name}", Row: write, Handle: rest.Returns(s.serveChange)},
		{Pattern: "POST /names/{name}/check", Row: try, Handle: rest.Returns(s.serveCheck)},
		{Pattern: "POST /names/{name}/export", Row: export, Handle: s.serveExport},
		{Pattern: "DELETE /names/{name}", Row: write, Handle: rest.NoContent(s.serveRemove)},
	}
}

func (s *Sites) serveList(r *http.Request) (any, error) {
	all, err := s.List(r.Context())
	if err != nil {
		return nil, err
	}
	return append([]api.Name{}, all...), nil // an empty list is not null
}

func (s *Sites) serveName(r *http.Request) (any, error) {
	return s.Get(r.Context(), r.PathValue("name"))
}

func (s *Sites) serveChange(r *http.Request) (any, error) {
	var body api.NameRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	force, err := rest.BoolParam(r, "force")
	if err != nil {
		return nil, err
	}
	body.Force = force
	return s.Change(r.Context(), r.PathValue("name"), body)
}

func (s *Sites) serveCheck(r *http.Request) (any, error) {
	var body api.NameRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	warnings, err := s.Check(r.Context(), r.PathValue("name"), body)
	return append([]api.Warning{}, warnings...), err // an empty list is not null
}

func (s *Sites) serveRemove(r *http.Request) error {
	return s.Remove(r.Context(), r.PathValue("name"))
}

func (s *Sites) serveHistory(r *http.Request) (any, error) {
	limit, err := rest.LimitParam(r, 100, rest.MaxLimit)
	if err != nil {
		return nil, err
	}
	return s.History(r.Context(), r.PathValue("name"), limit)
}

func (s *Sites) serveDomains(r *http.Request) (any, error) {
	return s.Domains(r.Context(), r.PathValue("name"))
}

func (s *Sites) serveBlocks(r *http.Request) (any, error) {
	return s.Blocks(r.Context(), r.PathValue("name"), r.URL.Query()["at"]...)
}
