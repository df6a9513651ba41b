package main

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/internal/tlsfiles"
)

// automaticTLS chooses the certificates of the private listeners under api.tls_automatic.
type automaticTLS struct {
	hosts      *domains.Domains            // only for IsOwn and Gateway, which need no open peer
	selfSigned *tlsfiles.SelfSigned        // set before the listeners serve
	sites      atomic.Pointer[sites.Sites] // nil until the peer is open
}

var errCertificateUnknown = errors.New("the peer is starting, and cannot read its certificates yet")

// certificate returns the gateway's certificate for its own hosts, and otherwise the self-signed
// one. It neither orders a certificate nor waits for one.
func (a *automaticTLS) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	host := strings.ToLower(hello.ServerName)
	if !a.hosts.IsOwn(host) {
		return a.selfSigned.Certificate(), nil
	}
	open := a.sites.Load()
	if open == nil {
		// Clients retry after a closed connection, but not after an untrusted certificate or an alert.
		return nil, errors.Join(errCertificateUnknown, hello.Conn.Close())
	}
	if cert := open.Certificate(hello.Context(), host); cert != nil {
		return cert, nil
	}
	return a.selfSigned.Certificate(), nil
}

// openSelfSigned reads or creates the certificate for the addresses of the private listeners.
func (a *automaticTLS) openSelfSigned(dataDir, peer string, l *listenerSet,
	logger *slog.Logger) (err error) {
	o := tlsfiles.SelfSignedOptions{Subject: "underlay " + peer, Logger: logger,
		KeyFile: filepath.Join(dataDir, "api-key.pem"), CertFile: filepath.Join(dataDir, "api-cert.pem")}
	for _, private := range []net.Listener{l.api, l.rest, l.psa, l.s3} {
		if private == nil {
			continue
		}
		host, _, _ := net.SplitHostPort(localAddr(private.Addr()))
		if ip := net.ParseIP(host); ip != nil && !slices.ContainsFunc(o.Addresses, ip.Equal) {
			o.Addresses = append(o.Addresses, ip)
		}
	}
	a.selfSigned, err = tlsfiles.OpenSelfSigned(o)
	return err
}

// certifiedURL returns the URL of a private listener under the gateway's host. It returns "" if a
// is nil, if the gateway has no host name, or if that name may not lead to the listener's address.
func (a *automaticTLS) certifiedURL(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if a == nil || err != nil || host != "" && !net.ParseIP(host).IsUnspecified() {
		return ""
	}
	gateway, err := url.Parse(strings.ToLower(a.hosts.Gateway()))
	if err != nil || !a.hosts.IsOwn(gateway.Hostname()) {
		return ""
	}
	return "https://" + net.JoinHostPort(gateway.Hostname(), port)
}

// servesPages reports whether the private listeners share a host and its certificate with the
// gateway. It returns false if a is nil.
func (a *automaticTLS) servesPages(host string) bool { return a != nil && a.hosts.IsOwn(host) }
