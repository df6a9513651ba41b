package client

import (
	"context"

	wire "github.com/underlay/underlay/api"
)

// Deny adds a rule to the cluster's denylist. The status is 410, or 451 for legal reasons; 0 means
// the status in each peer's settings.
func (c *Client) Deny(ctx context.Context, rule string, status int,
	reason string) (wire.DenyRule, error) {
	return call[wire.DenyRule](ctx, c,
		route("POST /deny").with(wire.DenyRequest{Rule: rule, Status: status, Reason: reason}))
}

// Denied returns the cluster's denylist.
func (c *Client) Denied(ctx context.Context) ([]wire.DenyRule, error) {
	return call[[]wire.DenyRule](ctx, c, route("GET /deny"))
}

// Allow removes a rule from the cluster's denylist.
func (c *Client) Allow(ctx context.Context, rule string) error {
	return c.do(ctx, route("DELETE /deny").param("rule", rule))
}

// DenyRuleFor returns the rule that Deny would make of a text, such as a web address.
func (c *Client) DenyRuleFor(ctx context.Context, text string) (string, error) {
	answer, err := call[wire.DenyRequest](ctx, c, route("GET /deny/rule").param("rule", text))
	return answer.Rule, err
}
