package config

import (
	"crypto/x509"
	"fmt"
	"net/mail"
	"net/netip"
	"strings"

	"github.com/underlay/underlay/internal/label"
	"github.com/underlay/underlay/internal/tlsfiles"
)

// checkSites checks the settings for domains and certificates.
func (g Gateway) checkSites(fs *faults) {
	if host, ok := label.Host("a." + g.SitesDomain); g.SitesDomain != "" &&
		(!ok || host != "a."+g.SitesDomain) {
		fs.add("gateway.sites_domain", "must be a domain in small letters, such as sites.example.org")
	}
	if _, err := netip.ParseAddrPort(g.DNSServer); g.DNSServer != "" && err != nil {
		fs.add("gateway.dns_server", "must be an IP address with a port, such as 192.0.2.1:53")
	}
	if _, err := mail.ParseAddress(g.ACMEEmail); g.ACMEEmail != "" && err != nil {
		fs.add("gateway.acme_email", "must be an e-mail address")
	}
	switch {
	case g.TLSListen == "" && string(g.ACMEDirectory)+g.ACMEEmail+g.ACMERootsFile != "":
		fs.add("gateway.tls_listen", "must be set for the settings gateway.acme_*")
	case g.TLSListen != "" && !strings.HasPrefix(string(g.ACMEDirectory), "https://"):
		fs.add("gateway.acme_directory", "must name a certificate authority for gateway.tls_listen, "+
			"such as https://acme-v02.api.letsencrypt.org/directory")
	default:
		checkURL(fs, "gateway.acme_directory", g.ACMEDirectory)
	}
}

// ReadACMERoots returns the certificates of gateway.acme_roots_file, or nil if that is not set.
func (g Gateway) ReadACMERoots() (*x509.CertPool, error) {
	if g.ACMERootsFile == "" {
		return nil, nil
	}
	roots, _, err := tlsfiles.ReadAuthorities(g.ACMERootsFile)
	if err != nil {
		return nil, fmt.Errorf("gateway.acme_roots_file: %w", err)
	}
	return roots, nil
}
