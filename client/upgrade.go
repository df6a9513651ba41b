package client

import (
	"context"

	wire "github.com/underlay/underlay/api"
)

// FinishUpgrade ends the period in which a rollback to the previous release works. It is
// idempotent, and fails with the status 409 while a member is not upgraded. Overview has the
// progress.
func (c *Client) FinishUpgrade(ctx context.Context) (wire.Upgrade, error) {
	return call[wire.Upgrade](ctx, c, route("POST /upgrade/finish"))
}
