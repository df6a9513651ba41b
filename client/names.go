package client

import (
	"context"
	"net/url"

	"github.com/underlay/underlay/api"
)

// Names returns the published names of the cluster.
func (c *Client) Names(ctx context.Context) ([]api.Name, error) {
	return call[[]api.Name](ctx, c, route("GET /names"))
}

// Name looks up a published name by its label, host name or IPNS name.
func (c *Client) Name(ctx context.Context, address string) (api.Name, error) {
	return call[api.Name](ctx, c, route("GET /names/{}", address))
}

// ChangeName makes one change to a published name, and returns the updated name. A request with
// a CID creates the name if there is none.
func (c *Client) ChangeName(ctx context.Context, address string,
	change api.NameRequest) (api.Name, error) {
	return call[api.Name](ctx, c,
		route("POST /names/{}", address).flag("force", change.Force).withBody(change))
}

// CheckName returns the warnings that ChangeName would give for a request with a CID, and changes
// nothing. The name need not exist.
func (c *Client) CheckName(ctx context.Context, address string,
	change api.NameRequest) ([]api.Warning, error) {
	return call[[]api.Warning](ctx, c, route("POST /names/{}/check", address).withBody(change))
}

// NameBlocks lists the blocks of a name's current version, for an upload with api.FormatChanges.
func (c *Client) NameBlocks(ctx context.Context, address string) (api.NameBlocks, error) {
	return call[api.NameBlocks](ctx, c, route("GET /names/{}/blocks", address))
}

// NameLinks lists the links of the blocks at some positions in a name's current version, see
// api.RootPosition.
func (c *Client) NameLinks(ctx context.Context, address string,
	positions []string) (api.NameBlocks, error) {
	return call[api.NameBlocks](ctx, c,
		route("GET /names/{}/blocks", address).params(url.Values{"at": positions}))
}

// ExportKey returns the private key of a name, or the key with that name in `ipfs key list`. The
// export cannot be revoked. It needs a credential of the owner or an administrator, and is audited.
func (c *Client) ExportKey(ctx context.Context, address string) (api.ExportedKey, error) {
	return call[api.ExportedKey](ctx, c, route("POST /names/{}/export", address))
}

// RemoveName deletes a published name and its versions.
func (c *Client) RemoveName(ctx context.Context, address string) error {
	return c.do(ctx, route("DELETE /names/{}", address))
}

// NameHistory returns the last 100 changes of a name, latest first. Without an address it returns
// those of all names.
func (c *Client) NameHistory(ctx context.Context, address string) ([]api.NameChange, error) {
	if address == "" {
		return call[[]api.NameChange](ctx, c, route("GET /history/names"))
	}
	return call[[]api.NameChange](ctx, c, route("GET /names/{}/history", address))
}

// CheckDomains checks whether the custom domains of a name point to it.
func (c *Client) CheckDomains(ctx context.Context, address string) ([]api.Domain, error) {
	return call[[]api.Domain](ctx, c, route("GET /names/{}/domains", address))
}
