package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// Certificates lists the gateway's certificates, and the hosts that wait for one.
func (c *Client) Certificates(ctx context.Context) ([]api.HostCertificate, error) {
	return call[[]api.HostCertificate](ctx, c, route("GET /certificates"))
}

// RenewCertificate orders a new certificate for a host, and does not wait for it. The error has the
// status 429 if the order would strain the limits of the certificate authority.
func (c *Client) RenewCertificate(ctx context.Context, host string) (api.HostCertificate, error) {
	return call[api.HostCertificate](ctx, c, route("POST /certificates/{}/renew", host))
}
