package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// ColdStores lists the stores in the places of all members' cold packs. It needs the scope admin,
// and may take minutes.
func (c *Client) ColdStores(ctx context.Context) (api.ColdStores, error) {
	return call[api.ColdStores](ctx, c, route("GET /cold"))
}

// RemoveColdStore deletes a store that no member uses. Without force, one that was used in the last
// eight days is refused with [api.CodeNeedsForce]. One that was used in the last three hours is
// always refused.
func (c *Client) RemoveColdStore(ctx context.Context, id string, force bool) error {
	return c.do(ctx, route("DELETE /cold/{}", id).flag("force", force))
}

// VerifyCold is [Client.Verify], and also reads all of the peer's cold packs from their place.
func (c *Client) VerifyCold(ctx context.Context, peer string, repair bool,
	f func(api.BlockCheck) error) error {
	r := route("POST /ipfs/verify").flag("repair", repair).flag("cold", true)
	r.header.Set("X-Underlay-Peer", peer)
	return stream(ctx, c, r, f)
}
