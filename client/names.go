package client

import (
	"context"
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// Names returns the published names of the cluster.
func (c *Client) Names(ctx context.Context) ([]wire.Name, error) {
	var all []wire.Name
	return all, c.call(ctx, http.MethodGet, "/names", nil, &all)
}

// Name returns the published name with a label, a host name or an IPNS name.
func (c *Client) Name(ctx context.Context, address string) (wire.Name, error) {
	var n wire.Name
	return n, c.call(ctx, http.MethodGet, "/names/"+url.PathEscape(address), nil, &n)
}

// ChangeName makes one change to a published name, and returns the name afterwards. A request with
// a CID creates the name if there is none.
func (c *Client) ChangeName(ctx context.Context, address string,
	change wire.NameRequest) (wire.Name, error) {
	var n wire.Name
	return n, c.callWith(ctx, http.MethodPost, "/names/"+url.PathEscape(address), change, &n)
}

// RemoveName deletes a published name with its versions.
func (c *Client) RemoveName(ctx context.Context, address string) error {
	return c.call(ctx, http.MethodDelete, "/names/"+url.PathEscape(address), nil, nil)
}

// NameHistory returns the last 100 changes of a name, latest first. Without an address it returns
// those of all names.
func (c *Client) NameHistory(ctx context.Context, address string) ([]wire.NameChange, error) {
	path := "/history/names"
	if address != "" {
		path = "/names/" + url.PathEscape(address) + "/history"
	}
	var changes []wire.NameChange
	return changes, c.call(ctx, http.MethodGet, path, nil, &changes)
}

// CheckDomains finds out whether the own domains of a name lead to it.
func (c *Client) CheckDomains(ctx context.Context, address string) ([]wire.Domain, error) {
	var all []wire.Domain
	return all, c.call(ctx, http.MethodGet, "/names/"+url.PathEscape(address)+"/domains", nil, &all)
}
