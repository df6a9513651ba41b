package rest

import (
	"cmp"
	"net/http"

	wire "github.com/underlay/underlay/api"
)

// claims lists the claims on a CID. Administrators see all, and others their own.
func (a *handlers) claims(w http.ResponseWriter, r *http.Request) error {
	c, err := cidParam(r)
	if err != nil {
		return err
	}
	found, err := a.Cluster.Claims(r.Context(), c)
	shown := make([]wire.Claim, len(found))
	for i, c := range found {
		shown[i] = wire.Claim{Owner: cmp.Or(c.Owner, "cluster"), PinOptions: c.Pin.PinOptions,
			Created: c.Pin.Timestamp.UTC().Format("2006-01-02T15:04:05Z")}
	}
	return reply(w, shown, err)
}
