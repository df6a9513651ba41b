package rest

import (
	"context"
	"net/http"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/overview"
)

// Links is the source of GET /health/graph.
type Links interface {
	// Ask returns the connections of all members.
	Ask(ctx context.Context) (member.Answers[wire.Links], error)
}

func (a *handlers) overview(w http.ResponseWriter, r *http.Request) error {
	o, err := a.Overview.Overview(r.Context())
	return reply(w, o, err)
}

func (a *handlers) graph(w http.ResponseWriter, r *http.Request) error {
	links, err := a.Links.Ask(r.Context())
	return reply(w, overview.Graph(a.Peers.ID(), links), err)
}
