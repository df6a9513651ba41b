package client

import (
	"context"

	wire "github.com/underlay/underlay/api"
)

// Directory lists the IDs and names of the accounts that the caller may know. It needs only the
// scope read.
func (c *Client) Directory(ctx context.Context) ([]wire.AccountName, error) {
	return call[[]wire.AccountName](ctx, c, route("GET /access/directory"))
}
