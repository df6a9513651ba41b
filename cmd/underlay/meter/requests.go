package meter

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/underlay/underlay/gateway"
	"github.com/underlay/underlay/proxy/access"
)

// Names of the APIs, as labels.
const (
	apiGateway = "gateway"
	apiRPC     = "rpc"
	apiREST    = "rest"
	apiPSA     = "psa"
	apiS3      = "s3"
)

// psaPath is the path of the pinning service on api.listen.
const psaPath = "/psa"

// Gateway counts the requests of the gateway.
func (m *Meter) Gateway(next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiGateway, gateway.Route(r)
	}, next)
}

// Panics returns a function that counts panics in requests to a server.
func (m *Meter) Panics(server string) func() { return m.requests.Panics(server) }

// Private counts the requests of a private listener by the routes in the access tables.
func (m *Meter) Private(tables *access.Guard, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return privateAPI(r.URL.Path), cmp.Or(tables.Route(r.Method, r.URL.Path), "other")
	}, next)
}

// Pinning counts the requests of the pinning service's own listener.
func (m *Meter) Pinning(tables *access.Guard, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiPSA, cmp.Or(tables.Route(r.Method, psaPath+r.URL.Path), "other")
	}, next)
}

// S3 counts the requests of the S3 API by their kind of target.
func (m *Meter) S3(target func(*http.Request) string, next http.Handler) http.Handler {
	return m.requests.Wrap(func(r *http.Request) (api, handler string) {
		return apiS3, target(r)
	}, next)
}

func privateAPI(path string) string {
	switch {
	case strings.HasPrefix(path, "/api/v0/"):
		return apiRPC
	case strings.HasPrefix(path, psaPath+"/"):
		return apiPSA
	}
	return apiREST
}
