package rest

import (
	"encoding/hex"
	"fmt"
	"net/http"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	secretBytes = 32       // length of a secret
	secretBody  = 64 << 10 // limit of the body
)

func (a *handlers) rotateSecret(w http.ResponseWriter, r *http.Request) error {
	var body wire.NewSecret
	if err := fault.ReadJSON(w, r, secretBody, &body); err != nil {
		return fmt.Errorf("read the new secret: %w", err)
	}
	var wanted []byte
	if body.Secret != "" {
		var err error
		if wanted, err = hex.DecodeString(body.Secret); err != nil || len(wanted) != secretBytes {
			return badRequest("secret: must be %d hexadecimal digits", 2*secretBytes)
		}
	}
	if len(body.Late) > 0 {
		return badRequest("late: only the answer has this field")
	}
	made, late, err := a.Cluster.RotateSecret(r.Context(), wanted)
	return reply(w, wire.NewSecret{Secret: hex.EncodeToString(made), Late: late}, err)
}
