package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// StartMirror creates a mirror, and does not wait for its content. If the caller mirrors the source
// already, and names no other mirror, StartMirror is ChangeMirror for that one.
func (c *Client) StartMirror(ctx context.Context, r api.MirrorRequest) (api.Mirror, error) {
	return call[api.Mirror](ctx, c, route("POST /mirrors").withBody(r))
}

// Mirrors returns the caller's mirrors, or all for an administrator, sorted by name.
func (c *Client) Mirrors(ctx context.Context) ([]api.Mirror, error) {
	return call[[]api.Mirror](ctx, c, route("GET /mirrors"))
}

// Mirror returns a mirror with its progress.
func (c *Client) Mirror(ctx context.Context, name string) (api.Mirror, error) {
	return call[api.Mirror](ctx, c, route("GET /mirrors/{}", name))
}

// ChangeMirror changes a mirror and begins a refresh, even if the request is empty. The mirror has
// the state api.MirrorRefreshing until that refresh has ended.
func (c *Client) ChangeMirror(ctx context.Context, name string,
	r api.MirrorRequest) (api.Mirror, error) {
	return call[api.Mirror](ctx, c, route("POST /mirrors/{}", name).withBody(r))
}

// RemoveMirror removes a mirror and its claims, and returns it as it was. An interrupted removal
// continues in the background.
func (c *Client) RemoveMirror(ctx context.Context, name string) (api.Mirror, error) {
	return call[api.Mirror](ctx, c, route("DELETE /mirrors/{}", name))
}
