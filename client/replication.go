package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// Replication returns the cluster's default number of copies, and its rate limits for transfers.
func (c *Client) Replication(ctx context.Context) (api.Replication, error) {
	return call[api.Replication](ctx, c, route("GET /replication"))
}

// ChangeReplication changes the default number of copies or the transfer rates, and returns the
// result. Existing content follows in the background; Overview has the progress.
func (c *Client) ChangeReplication(ctx context.Context,
	change api.ReplicationChange) (api.Replication, error) {
	return call[api.Replication](ctx, c, route("POST /replication").withBody(change))
}

// Drain makes a member give its pins to the others. It does not wait; Overview has the progress.
func (c *Client) Drain(ctx context.Context, id string) error {
	return c.do(ctx, route("POST /peers/{}/drain", id))
}

// CancelDrain lets a member hold pins again.
func (c *Client) CancelDrain(ctx context.Context, id string) error {
	return c.do(ctx, route("DELETE /peers/{}/drain", id))
}

// Rebalance evens out the members' disk usage now, and calls f with each transfer. With dry it only
// lists them.
func (c *Client) Rebalance(ctx context.Context, dry bool, f func(api.Move) error) error {
	return stream(ctx, c, route("POST /pins/rebalance").flag("dry-run", dry), f)
}
