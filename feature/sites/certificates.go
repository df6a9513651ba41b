package sites

import (
	"context"
	"crypto/tls"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// TLS returns the configuration of the gateway's HTTPS listener. It needs Options.HTTPS.
func (s *Sites) TLS() *tls.Config { return s.o.Certs.TLS() }

// Certificate returns the gateway's valid certificate for a host, or nil. It orders none, and needs
// no leader. It needs Options.HTTPS.
func (s *Sites) Certificate(ctx context.Context, host string) *tls.Certificate {
	return s.o.Certs.Valid(ctx, host)
}

// CertificateProblems returns the gateway's certificates whose renewal has failed or is overdue,
// and the hosts without one.
func (s *Sites) CertificateProblems(ctx context.Context) (late []api.Certificate,
	missing []string, err error) {
	if s.o.Certs == nil {
		return nil, nil, nil
	}
	return s.o.Certs.Problems(ctx)
}

// certificateRoutes need the scope admin, because all accounts share the authority's limits.
func (s *Sites) certificateRoutes() []access.Route {
	list := access.Row{Needs: access.Admin, On: "certificates", Shared: true}
	renew := access.Row{Needs: access.Admin, On: "certificates", Shared: true, Audited: true}
	return []access.Route{
		{Pattern: "GET /certificates", Row: list, Handle: fault.List(rest.Returns(s.serveCertificates))},
		{Pattern: "POST /certificates/{host}/renew", Row: renew, Handle: rest.Returns(s.serveRenew)},
	}
}

func (s *Sites) serveCertificates(r *http.Request) (any, error) {
	if s.o.Certs == nil {
		return []api.HostCertificate{}, nil
	}
	return s.o.Certs.List(r.Context())
}

func (s *Sites) serveRenew(r *http.Request) (any, error) {
	host, ok := parse.Host(r.PathValue("host"))
	if !ok {
		return nil, invalid("%q is not a host name, such as www.example.org", r.PathValue("host"))
	}
	if s.o.Certs == nil {
		return nil, conflict("this gateway orders no certificates; renew it where TLS ends, or set " +
			"gateway.tls_listen")
	}
	return s.o.Certs.Renew(r.Context(), host)
}

// certificateAlerts returns one alert for all hosts of the gateway without a certificate.
func certificateAlerts(o *api.Overview) []api.Alert {
	return overview.NamesAlert(o, func(p api.PeerOverview) []string { return p.Uncertified },
		api.Alert{Kind: api.AlertHTTPS,
			Text: "These hosts have no valid certificate from the gateway's authority",
			Repair: "\"underlay certs ls\" shows the reason. Correct it, then run \"underlay certs renew " +
				"HOST\"."})
}
