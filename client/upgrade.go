package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// FinishUpgrade ends the period in which a rollback to the previous release works. It is
// idempotent, and fails with the status 409 while a member is not upgraded. Overview has the
// progress.
func (c *Client) FinishUpgrade(ctx context.Context) (api.Upgrade, error) {
	return call[api.Upgrade](ctx, c, route("POST /upgrade/finish"))
}
