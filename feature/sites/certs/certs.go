// Package certs gets the gateway's certificates from an ACME server, through certmagic.
//
// Promise: certificates, their keys, the ACME account and open challenges are sealed records. Every
// peer serves every certificate and answers every challenge. An order outlives the peer that began
// it, and so do the authority's limits. Only hosts that the gateway serves get a certificate.
//
// Not promised: a new certificate without a leader, or on a full disk. Existing ones are served.
//
// Start reading at [Certs.TLS], which records a certificate request, then order.go, where the
// leader orders it. record.go has the schedule, and authority.go the calls of certmagic.
package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// handshakeTimeout bounds the wait for a new certificate. The server aborts a handshake after 10
	// s.
	handshakeTimeout = 9 * time.Second
	pollEvery        = 100 * time.Millisecond
	// challengeProtocol is the protocol name of the TLS-ALPN challenge (RFC 8737).
	challengeProtocol = "acme-tls/1"
)

// Settings name the certificate authority, and the gateway's listeners.
type Settings struct {
	Directory   string         // URL of the ACME server; required
	Email       string         // may be empty
	Roots       *x509.CertPool // for connections to the ACME server; nil: the system's
	HTTP, HTTPS string         // host:port
}

// Hosts are the host names of the gateway, see domains.Domains.
type Hosts interface {
	Serves(ctx context.Context, host string) (bool, error)
	Lists(ctx context.Context, host string) (bool, error)
	Own() []string
}

// Options are all required.
type Options struct {
	Settings
	State  records.State
	Sealer records.Sealer
	Hosts  Hosts
	Now    func() time.Time
	Logger *slog.Logger
}

// cachedCert caches the parsed certificate for one revision of a record.
type cachedCert struct {
	revision uint64
	cert     *tls.Certificate
}

// Certs are the certificates of a cluster. Any goroutine may use them.
type Certs struct {
	o         Options
	started   time.Time
	hosts     records.Table[record]
	authority *authority
	parsed    sync.Map // by host
	unsaved   sync.Map // by host: a *tls.Certificate that is issued, but not stored yet

	startMu sync.Mutex    // held while a leader task starts jobs
	slots   chan struct{} // one element for each job
	busy    sync.Map      // the hosts of the jobs
	jobs    sync.WaitGroup

	mu         sync.Mutex
	unreadable logging.Throttle
}

// Open returns the certificates. It makes no connections. The caller runs LeaderTasks, and calls
// Close after they have ended.
func Open(o Options) *Certs {
	return &Certs{o: o, started: o.Now(), slots: make(chan struct{}, maxJobs),
		authority: newAuthority(o.Settings, newStorage(o)),
		hosts: records.Table[record]{State: o.State, Prefix: space.Cert + "/host/",
			Codec: records.JSON[record](1), Sealer: o.Sealer},
		unreadable: logging.Throttle{Logger: o.Logger,
			RecoveryMessage: "all certificates are readable again",
			FailureMessage: "some certificates are unreadable; each is ordered again at its " +
				"host's next visit"}}
}

// Close waits for running orders, which stop when the leader tasks' context is cancelled.
func (c *Certs) Close() error {
	c.jobs.Wait()
	c.authority.close()
	return nil
}

// Wrap answers HTTP challenges.
func (c *Certs) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !certmagic.LooksLikeHTTPChallenge(r) {
			next.ServeHTTP(w, r)
			return
		}
		served, err := c.o.Hosts.Serves(r.Context(), (&url.URL{Host: r.Host}).Hostname())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else if !served || !c.authority.issuer.HandleHTTPChallenge(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// TLS returns the configuration of the HTTPS listener. It answers TLS-ALPN challenges too. The
// first visitor of a host waits for its certificate.
func (c *Certs) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.getCertificate,
		NextProtos: []string{"h2", "http/1.1", challengeProtocol}}
}

func (c *Certs) getCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ctx, cancel := context.WithTimeout(hello.Context(), handshakeTimeout)
	defer cancel()
	host := strings.ToLower(hello.ServerName)
	if served, err := c.o.Hosts.Serves(ctx, host); err != nil || !served {
		return nil, err // without an error, the client gets the alert "unrecognized name"
	}
	if slices.Equal(hello.SupportedProtos, []string{challengeProtocol}) {
		return c.authority.magic.GetCertificateWithContext(ctx, hello)
	}
	for {
		if cert := c.Valid(ctx, host); cert != nil {
			return cert, nil
		}
		if err := c.request(ctx, host, maxRetry); err != nil && !errors.Is(err, errOrdered) {
			return nil, err
		}
		if !syncs.Sleep(ctx, pollEvery) {
			return nil, errOrdered
		}
	}
}

// Valid returns a host's unexpired certificate from this peer's applied state, or nil.
func (c *Certs) Valid(ctx context.Context, host string) *tls.Certificate {
	if cert, ok := c.unsaved.Load(host); ok {
		return cert.(*tls.Certificate)
	}
	ctx = consensus.WithStale(ctx)
	stored, err := c.o.State.Value(ctx, c.hosts.Prefix+host)
	if err != nil {
		return nil
	}
	found, _ := c.parsed.Load(host)
	known, _ := found.(cachedCert)
	if known.revision != stored.Revision {
		r, _ := c.hosts.Get(ctx, host) // request replaces an unreadable record
		cert, err := parsePEM(r.Value.PEM)
		if err != nil {
			return nil
		}
		known = cachedCert{r.Revision, cert}
		c.parsed.Store(host, known)
	}
	if c.o.Now().After(known.cert.Leaf.NotAfter) {
		return nil
	}
	return known.cert
}

// Has reports whether a host has a valid certificate.
func (c *Certs) Has(ctx context.Context, host string) bool { return c.Valid(ctx, host) != nil }
