package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// Deny adds a rule to the cluster's denylist. The status is 410, or 451 for legal reasons; 0 means
// the status in each peer's settings.
func (c *Client) Deny(ctx context.Context, rule string, status int,
	reason string) (api.DenyRule, error) {
	return call[api.DenyRule](ctx, c,
		route("POST /deny").withBody(api.DenyRequest{Rule: rule, Status: status, Reason: reason}))
}

// Denied returns the cluster's denylist.
func (c *Client) Denied(ctx context.Context) ([]api.DenyRule, error) {
	return call[[]api.DenyRule](ctx, c, route("GET /deny"))
}

// Allow removes a rule from the cluster's denylist.
func (c *Client) Allow(ctx context.Context, rule string) error {
	return c.do(ctx, route("DELETE /deny").param("rule", rule))
}

// DenyRuleFor returns the rule that Deny would make of a text, such as a web address.
func (c *Client) DenyRuleFor(ctx context.Context, text string) (string, error) {
	response, err := call[api.DenyRequest](ctx, c, route("GET /deny/rule").param("rule", text))
	return response.Rule, err
}
