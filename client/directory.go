package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// Directory lists the IDs and names of the accounts that the caller may know. It needs only the
// scope read.
func (c *Client) Directory(ctx context.Context) ([]api.AccountName, error) {
	return call[[]api.AccountName](ctx, c, route("GET /access/directory"))
}
