package gateway

import (
	"crypto/tls"
	"net"

	"github.com/underlay/underlay/internal/httpserver"
)

// Secure returns a server that serves the gateway over TLS. It owns l, and counts its connections
// separately. The caller runs its Serve as long as the gateway's.
func (g *Gateway) Secure(l net.Listener, conf *tls.Config) *httpserver.Server {
	o := g.serving
	o.Name, o.TLS, o.ClearHTTP2, o.Tunnels = "gateway over TLS", conf, false, false
	return httpserver.New(l, o)
}
