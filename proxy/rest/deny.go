package rest

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// Denylist is the cluster's denylist. Its errors have an HTTP status.
type Denylist interface {
	List(ctx context.Context) ([]api.DenyRule, error)
	Add(ctx context.Context, r api.DenyRule) (api.DenyRule, error)
	Remove(ctx context.Context, rule string) error
	Canonical(ctx context.Context, text string) (string, error)
}

// denyBytes is the limit of the body of POST /deny.
const denyBytes = 64 << 10

// listDenials lists the rules. Only those who may make rules see the reasons, which may name
// people.
func (h *handlers) listDenials(r *http.Request) (any, error) {
	rules, err := h.Denylist.List(r.Context())
	if err != nil {
		return nil, err
	}
	shown := append([]api.DenyRule{}, rules...)
	if !access.CallerOf(r.Context()).May(r.URL.Path, access.Admin) {
		for i := range shown {
			shown[i].Reason = ""
		}
	}
	return shown, nil
}

func (h *handlers) addDenial(r *http.Request) (any, error) {
	var body api.DenyRequest
	if err := fault.ReadJSON(r, denyBytes, &body); err != nil {
		return nil, fmt.Errorf("read the rule: %w", err)
	}
	return h.Denylist.Add(r.Context(), api.DenyRule{
		Rule: body.Rule, Status: body.Status, Reason: body.Reason,
		By: access.CallerOf(r.Context()).String(), At: time.Now().UTC().Truncate(time.Millisecond),
	})
}

func (h *handlers) removeDenial(r *http.Request) error {
	return h.Denylist.Remove(r.Context(), r.URL.Query().Get("rule"))
}

func (h *handlers) denyRule(r *http.Request) (any, error) {
	rule, err := h.Denylist.Canonical(r.Context(), r.URL.Query().Get("rule"))
	return api.DenyRequest{Rule: rule}, err
}
