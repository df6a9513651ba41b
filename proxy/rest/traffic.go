package rest

import (
	"net/http"

	"github.com/underlay/underlay/api"
)

func (h *handlers) traffic(r *http.Request) (any, error) {
	replies, err := h.Traffic.CallAll(r.Context(), struct{}{})
	if err != nil {
		return nil, err
	}
	all := api.Traffic{Peers: make([]api.PeerTraffic, len(replies))}
	for i, reply := range replies {
		p := reply.Value
		p.ID, p.Name = reply.ID.String(), reply.Name
		if reply.Err != nil {
			p.Error = reply.Err.Error()
		}
		all.Peers[i] = p
	}
	return all, nil
}
