package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"

	"github.com/underlay/underlay/cmd/underlay/meter"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/rest"
)

// apiServers serve the private APIs and S3. They start before the peer is open, because that may
// wait for other peers, and a client must learn why.
type apiServers struct {
	all    []*httpserver.Server
	serves []task
	// The handlers are set before the peer's state leaves peerstate.Starting, and unused until then.
	api, rest, psa, s3 http.Handler
}

// refuseFunc writes an API's error response for a request that the peer's state does not allow.
type refuseFunc func(http.ResponseWriter, *http.Request, *peerstate.State)

// startServers starts a server for each listener, except the gateway's. The caller must close them.
func (d *daemon) startServers(ctx context.Context) *apiServers {
	s := &apiServers{}
	var secure *tls.Config
	if d.certs != nil {
		secure = d.certs.Config()
	}
	start := func(l net.Listener, name string, public bool, describe proxy.Describe, h http.Handler) {
		if l == nil {
			return
		}
		stalls := httpserver.StallOptions{Timeout: stallTimeout(d.conf.API)}
		if !public {
			stalls.MayPause = rest.MayPause
		}
		h = d.writes.Watch(describe, d.shedClients(h))
		server := proxy.NewServer(l, secure, d.instrument(name, public, h),
			d.conf.ShutdownTimeout/2, stalls, d.log(logging.HTTP))
		s.all = append(s.all, server)
		s.serves = append(s.serves, startTask(ctx, server.Serve))
	}
	private := func(next *http.Handler) http.Handler {
		dialect := console.Dialect(accounts.Private)
		return proxy.ExposeLateErrors(d.log(logging.API),
			d.guardPlainHTTP(dialect, d.onceOpen(next, dialect.Unavailable)))
	}
	start(d.listeners.api, "api", false, meter.PrivateWrite, private(&s.api))
	start(d.listeners.rest, "api", false, meter.PrivateWrite, private(&s.rest))
	start(d.listeners.psa, "api", false, meter.PinningWrite, d.guardPlainHTTP(accounts.Pinning,
		d.onceOpen(&s.psa, accounts.Dialect(accounts.Pinning).Unavailable)))
	start(d.listeners.s3, "s3", true, meter.S3Write(d.conf.S3.Domain), d.s3Listener(&s.s3))
	return s
}

// membersServer serves the other members. The limits for clients apply only to the requests that
// members forward for their clients.
func (d *daemon) membersServer() *httpserver.Server {
	calls, members := d.peer.Calls()
	members = d.uploads.Admit(members, forwardedCost, accounts.Private)
	stalls := httpserver.StallOptions{Timeout: stallTimeout(d.conf.API),
		MayPause: func(r *http.Request) bool { return !isForwarded(r) }}
	members = d.writes.Watch(meter.ForwardedWrite, d.guard.WrapMembers(members))
	return proxy.NewServer(calls, nil, d.instrument("members", false, members),
		d.conf.ShutdownTimeout/4, stalls, d.logger)
}

// isForwarded reports whether a member has forwarded the request for a client.
func isForwarded(r *http.Request) bool { return member.NamedPeer(r) != "" }

// shedClients closes each connection after its response while the peer leaves the cluster. A
// balancer of TCP connections, such as a Kubernetes service, would otherwise keep a client here.
func (d *daemon) shedClients(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if d.state.IsLeaving() {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// onceOpen passes requests to *next once the peer is open. Until then it answers health checks, and
// refuses other requests.
func (d *daemon) onceOpen(next *http.Handler, refuse refuseFunc) http.Handler {
	admitting := d.admit(peerstate.Self, next, refuse)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch s := d.state.Now(); {
		case !s.Refuses(peerstate.Self):
			(*next).ServeHTTP(w, r)
		case r.URL.Path == "/health":
			refuse(w, r, s)
		default:
			httpserver.Health(s.PrivateError, admitting).ServeHTTP(w, r)
		}
	})
}

// s3Listener answers health checks, and passes other requests to *next once the peer knows the
// credentials and denials.
func (d *daemon) s3Listener(next *http.Handler) http.Handler {
	admitting := d.admitClient(config.Config.S3Proxies, s3.Refuse,
		d.admit(peerstate.Rules, next, s3.Unavailable))
	checked := httpserver.Health(func() error {
		if s := d.state.Now(); s.Refuses(peerstate.Rules) {
			return s.PublicError()
		}
		return d.ready()
	}, admitting)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s3.RedactKey(r, d.conf.S3.Domain)
		if path := s3.HealthCheck(r, d.conf.S3.Domain); path != "" {
			check := r.Clone(r.Context())
			check.URL.Path = path
			checked.ServeHTTP(w, check)
		} else {
			admitting.ServeHTTP(w, r)
		}
	})
}

// admit passes requests to *next if the peer's state satisfies need, and refuses them otherwise.
func (d *daemon) admit(need peerstate.Need, next *http.Handler, refuse refuseFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s := d.state.Admit(r.Context(), need); s != nil {
			refuse(w, r, s)
			return
		}
		(*next).ServeHTTP(w, r)
	})
}

// Close ends the servers that still run.
func (s *apiServers) Close() error {
	var errs []error
	for _, server := range s.all {
		errs = append(errs, server.Close())
	}
	return errors.Join(errs...)
}
