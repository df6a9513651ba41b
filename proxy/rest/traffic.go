package rest

import (
	"errors"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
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
		if errors.Is(reply.Err, link.ErrUnknownMethod) {
			p.Error = "it runs an older release, which neither limits nor counts traffic"
		} else if reply.Err != nil {
			p.Error = reply.Err.Error()
		}
		all.Peers[i] = p
	}
	return all, nil
}
