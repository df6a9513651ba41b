package rest

import (
	"net/http"

	"github.com/underlay/underlay/proxy/overview"
)

func (a *handlers) overview(w http.ResponseWriter, r *http.Request) error {
	o, err := a.Overview.Overview(r.Context())
	return reply(w, o, err)
}

func (a *handlers) graph(w http.ResponseWriter, r *http.Request) error {
	links, err := a.Links.Ask(r.Context())
	return reply(w, overview.Graph(a.Peers.ID(), links), err)
}
