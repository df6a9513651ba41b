package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// PublishList publishes a list of pins under a name, or brings it up to date. The cluster keeps it
// current until the name is removed or gets another version.
func (c *Client) PublishList(ctx context.Context, name string,
	r api.ListRequest) (api.PublishedList, error) {
	return call[api.PublishedList](ctx, c, route("POST /lists/{}", name).withBody(r))
}

// PublishedLists returns the caller's lists, or all for an administrator, sorted by label.
func (c *Client) PublishedLists(ctx context.Context) ([]api.PublishedList, error) {
	return call[[]api.PublishedList](ctx, c, route("GET /lists"))
}
