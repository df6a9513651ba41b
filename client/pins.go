package client

import (
	"context"
	"io"
	"net/url"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// pinRoute returns the request for a CID, or for an IPFS path such as /ipfs/CID/a/b.
func pinRoute(method, name string) *request {
	if !strings.HasPrefix(name, "/") {
		return route(method+" /pins/{}", name)
	}
	segments := strings.Split(name[1:], "/")
	return route(method+" /pins"+strings.Repeat("/{}", len(segments)), segments...)
}

// Pin pins a CID or an IPFS path. It returns when the pin is committed. [Client.Status] has the
// progress of the peers.
func (c *Client) Pin(ctx context.Context, name string, options url.Values) (api.Pin, error) {
	return call[api.Pin](ctx, c, pinRoute("POST", name).params(options))
}

// Unpin removes the pin of a CID or an IPFS path.
func (c *Client) Unpin(ctx context.Context, name string) (api.Pin, error) {
	return call[api.Pin](ctx, c, pinRoute("DELETE", name))
}

// Allocation returns one pin of the pinset.
func (c *Client) Allocation(ctx context.Context, cid string) (api.Pin, error) {
	return call[api.Pin](ctx, c, route("GET /allocations/{}", cid))
}

// Selection selects pins by name and metadata. The zero value selects all.
type Selection struct {
	NamePrefix string
	Meta       map[string]string // required metadata; an empty value matches any
}

func (s Selection) request(pattern string) *request {
	r := route(pattern).param("name-prefix", s.NamePrefix)
	for key, value := range s.Meta {
		r.query.Set("meta-"+key, value)
	}
	return r
}

// Allocations calls f for each selected pin.
func (c *Client) Allocations(ctx context.Context, s Selection, f func(api.Pin) error) error {
	return stream(ctx, c, s.request("GET /allocations"), f)
}

// Bulk sends changes of pins, one JSON object per line. It calls f for each result while it is
// still sending.
func (c *Client) Bulk(ctx context.Context, changes io.Reader, f func(BulkResult) error) error {
	r := route("POST /pins").with(changes)
	r.header.Set("Content-Type", "application/x-ndjson")
	return stream(ctx, c, r, f)
}
