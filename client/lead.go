package client

import "context"

// ChooseLeader makes a voter the leader, and returns when it leads. Leadership then does not move
// automatically until the next election, or until ReleaseLeader.
func (c *Client) ChooseLeader(ctx context.Context, id string) error {
	return c.do(ctx, route("POST /leader/{}", id))
}

// ReleaseLeader lets leadership move to a better placed voter again.
func (c *Client) ReleaseLeader(ctx context.Context) error {
	return c.do(ctx, route("DELETE /leader"))
}
