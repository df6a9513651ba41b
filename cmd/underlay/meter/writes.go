package meter

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/rpc"
)

// newWrites returns the counter of writes. All its series start at 0, because Prometheus would not
// see the first failure of a new series as an increase.
func newWrites(to prometheus.Registerer) *prometheus.CounterVec {
	writes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "underlay_writes_total",
		Help: "Finished writes of clients, by API and outcome: ok, failed (the cluster's fault), " +
			"refused (the client's mistake or quota), or abandoned (the client has gone).",
	}, []string{"api", "outcome"})
	to.MustRegister(writes)
	for _, api := range []string{apiRPC, apiREST, apiPSA, apiS3, apiConsole} {
		for _, o := range []fault.Outcome{fault.OK, fault.Failed, fault.Refused, fault.Abandoned} {
			writes.WithLabelValues(api, string(o))
		}
	}
	return writes
}

// CountWrite counts a finished write of an API that one of the functions below has named.
func (m *Meter) CountWrite(api string, o fault.Outcome) {
	m.writes.WithLabelValues(api, string(o)).Inc()
}

// PrivateWrite is the proxy.Describe of a private listener.
func PrivateWrite(r *http.Request) (api, path string) {
	if strings.HasPrefix(r.URL.Path, console.Root) {
		return apiConsole, r.URL.Path
	}
	return privateAPI(r.URL.Path), r.URL.Path
}

// ForwardedWrite is the proxy.Describe of the listener for members, whose own calls do not count.
func ForwardedWrite(r *http.Request) (api, path string) {
	if member.NamedPeer(r) == "" {
		return "", ""
	}
	path = rpc.ClientPath(r)
	return privateAPI(path), path
}

// PinningWrite is the proxy.Describe of the pinning service's own listener.
func PinningWrite(r *http.Request) (api, path string) { return apiPSA, r.URL.Path }

// S3Write returns the proxy.Describe of the S3 API, whose buckets are subdomains of domain.
func S3Write(domain string) proxy.Describe {
	return func(r *http.Request) (api, path string) { return apiS3, s3.PathWithoutKey(r, domain) }
}
