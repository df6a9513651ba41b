// Package certs gets the gateway's certificates from an ACME server, through certmagic.
//
// Promise: certificates, their keys, the ACME account and open challenges are sealed records. Every
// peer serves every certificate and answers every challenge. An order outlives the peer that began
// it. Only hosts that the gateway serves get a certificate.
//
// Not promised: a new certificate without a leader. Existing ones are served.
//
// Start reading at [Certs.TLS], which records a certificate request, then order.go, where the
// leader orders it.
package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// handshakeWait bounds the wait for a new certificate. The server aborts a handshake after 10 s.
	handshakeWait = 9 * time.Second
	pollEvery     = 100 * time.Millisecond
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

// Options are all required.
type Options struct {
	Settings
	State  records.State
	Sealer records.Sealer
	Serves func(ctx context.Context, host string) (bool, error)
	Now    func() time.Time
	Logger *slog.Logger
}

// record is the certificate of a host, or a request for one.
type record struct {
	PEM      string    `json:"pem,omitempty"` // the chain and the key
	End      time.Time `json:"end,omitzero"`
	Due      time.Time `json:"due,omitzero"` // when to order next
	Failures int       `json:"failures,omitempty"`
	Error    string    `json:"error,omitempty"` // of the last order
}

// parsed caches the parsed certificate for one revision of a record.
type parsed struct {
	revision uint64
	cert     *tls.Certificate
}

// Certs are the certificates of a cluster. Any goroutine may use them.
type Certs struct {
	o      Options
	hosts  records.Table[record]
	cache  *certmagic.Cache // stays empty; certmagic needs one
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
	parsed sync.Map // by host

	mu         sync.Mutex
	ordering   map[string]bool
	orders     sync.WaitGroup
	unreadable logging.Throttle
}

// Open returns the certificates. It makes no connections. The caller runs Duties, and calls Close
// after they have ended.
func Open(o Options) *Certs {
	c := &Certs{o: o, ordering: make(map[string]bool), hosts: records.Table[record]{State: o.State,
		Prefix: space.Cert + "/host/", Codec: records.JSON[record](1), Sealer: o.Sealer},
		unreadable: logging.Throttle{Logger: o.Logger, Works: "all certificates are readable again",
			Fails: "some certificates are unreadable; each is ordered again at its host's next visit"}}
	quiet := zap.NewNop() // order logs the results
	c.cache = certmagic.NewCache(certmagic.CacheOptions{Logger: quiet,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return c.magic, nil }})
	c.magic = certmagic.New(c.cache, certmagic.Config{Storage: newStorage(o), Logger: quiet})
	// certmagic finds these ports in use, and leaves the challenges to their listeners.
	host, plain := hostAndPort(o.HTTP)
	_, secure := hostAndPort(o.HTTPS)
	c.issuer = certmagic.NewACMEIssuer(c.magic, certmagic.ACMEIssuer{CA: o.Directory,
		TestCA: o.Directory, Email: o.Email, Agreed: true, TrustedRoots: o.Roots, ListenHost: host,
		AltHTTPPort: plain, AltTLSALPNPort: secure, Logger: quiet})
	c.magic.Issuers = []certmagic.Issuer{c.issuer}
	return c
}

func hostAndPort(address string) (string, int) {
	host, text, _ := net.SplitHostPort(address) // the settings were validated
	port, _ := strconv.Atoi(text)
	return host, port
}

// Close waits for running orders, which stop when the duties' context is cancelled.
func (c *Certs) Close() error {
	c.orders.Wait()
	c.cache.Stop()
	return nil
}

// Wrap answers HTTP challenges.
func (c *Certs) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !certmagic.LooksLikeHTTPChallenge(r) {
			next.ServeHTTP(w, r)
			return
		}
		served, err := c.o.Serves(r.Context(), (&url.URL{Host: r.Host}).Hostname())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else if !served || !c.issuer.HandleHTTPChallenge(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// TLS returns the configuration of the HTTPS listener. It answers TLS-ALPN challenges too. The
// first visitor of a host waits for its certificate.
func (c *Certs) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.forHello,
		NextProtos: []string{"h2", "http/1.1", challengeProtocol}}
}

func (c *Certs) forHello(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ctx, cancel := context.WithTimeout(hello.Context(), handshakeWait)
	defer cancel()
	host := strings.ToLower(hello.ServerName)
	if served, err := c.o.Serves(ctx, host); err != nil || !served {
		return nil, err // without an error, the client gets the alert "unrecognized name"
	}
	if slices.Equal(hello.SupportedProtos, []string{challengeProtocol}) {
		return c.magic.GetCertificateWithContext(ctx, hello)
	}
	for {
		if cert := c.valid(ctx, host); cert != nil {
			return cert, nil
		}
		if err := c.Order(ctx, host); err != nil && !errors.Is(err, errOrdered) {
			return nil, err
		}
		if !syncs.Sleep(ctx, pollEvery) {
			return nil, errOrdered
		}
	}
}

// valid returns a host's unexpired certificate from this peer's applied state, or nil.
func (c *Certs) valid(ctx context.Context, host string) *tls.Certificate {
	ctx = consensus.WithStale(ctx)
	stored, err := c.o.State.Value(ctx, c.hosts.Prefix+host)
	if err != nil {
		return nil
	}
	found, _ := c.parsed.Load(host)
	known, _ := found.(parsed)
	if known.revision != stored.Revision {
		r, _ := c.hosts.Get(ctx, host) // Order replaces an unreadable record
		cert, err := tls.X509KeyPair([]byte(r.Value.PEM), []byte(r.Value.PEM))
		if err != nil {
			return nil
		}
		known = parsed{r.Revision, &cert}
		c.parsed.Store(host, known)
	}
	if c.o.Now().After(known.cert.Leaf.NotAfter) {
		return nil
	}
	return known.cert
}

// Has reports whether a host has a valid certificate.
func (c *Certs) Has(ctx context.Context, host string) bool { return c.valid(ctx, host) != nil }

var errOrdered = errors.New("the certificate is ordered; it usually comes within a minute")

// Order asks the leader for a certificate, and does not wait. It returns nil if the host has one,
// and otherwise an error describing the state of the order.
func (c *Certs) Order(ctx context.Context, host string) error {
	if c.Has(ctx, host) {
		return nil
	}
	r, err := c.hosts.Get(consensus.WithStale(ctx), host)
	switch {
	case r.Revision == 0 || err != nil:
		// Certificates are the cluster's, and a visitor's handshake has no owner.
		err := records.Commit(consensus.AsOperator(ctx), c.o.State, c.hosts.Set(r))
		if err != nil && !errors.Is(err, consensus.ErrConflict) {
			return fmt.Errorf("the certificate cannot be ordered now: %w", err)
		}
	case r.Value.Error != "" && c.o.Now().Before(r.Value.Due):
		return fmt.Errorf("the order of the certificate failed; the next attempt is at %s: %s",
			r.Value.Due.UTC().Format("15:04:05 MST"), r.Value.Error)
	}
	return errOrdered
}
