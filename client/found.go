package client

import (
	"context"
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// Announcements returns when members have announced a pin to the public network.
func (c *Client) Announcements(ctx context.Context, cid string) ([]wire.Announcement, error) {
	var all []wire.Announcement
	return all, c.call(ctx, http.MethodGet, "/pins/"+url.PathEscape(cid)+"/announcements", nil, &all)
}

// Check lets the peer look for a CID or a name as a stranger would.
func (c *Client) Check(ctx context.Context, target string) (found wire.Check, err error) {
	return found, c.call(ctx, http.MethodGet, "/check", url.Values{"name": {target}}, &found)
}
