// Package domains knows the host names of the gateway, and checks the custom domains of published
// names: whether they lead to the cluster, and why not.
//
// Promise: a check connects only to the resolver, to the gateway, and to addresses that
// Options.Dials allows. Not promised: that every visitor's resolver agrees with this peer's.
//
// Start reading at [Domains.Check].
package domains

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/miekg/dns"
	"golang.org/x/net/publicsuffix"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Settings describe how visitors reach the gateway.
type Settings struct {
	Gateway string // its URL
	// Hosts returns the gateway's other host names, which may begin with "*.". It may be nil.
	Hosts    func() []string
	Sites    string // domain whose subdomains are labels; empty: there is none
	Resolver string // host:port; empty: the system's
	// Subdomains returns the hosts that serve each name at LABEL.ipns.HOST. It may be nil.
	Subdomains func() []string
	// HTTPPort and HTTPSPort are the ports that visitors use, if the gateway itself serves HTTPS.
	HTTPPort, HTTPSPort string
}

// Certificates are the certificates of an HTTPS gateway, see certs.Certs.
type Certificates interface {
	Has(ctx context.Context, host string) bool
	Order(ctx context.Context, host string) error
	Issuers(ctx context.Context) ([]string, error)
}

// Options configure Domains.
type Options struct {
	Settings
	NameAt func(ctx context.Context, host string) (keys.Site, bool, error)
	Certs  Certificates // nil: a balancer terminates TLS, or there is none
	Dials  reach.Rule
}

// Domains are the host names of a cluster. Any goroutine may use them.
type Domains struct {
	o       Options
	gateway url.URL
	dnsPort string // of the name servers of zones
}

// New returns the host names for valid settings.
func New(o Options) *Domains {
	d := &Domains{o: o, dnsPort: "53"}
	if u, err := url.Parse(strings.ToLower(o.Gateway)); err == nil {
		d.gateway = *u
	}
	return d
}

// Gateway returns the URL of the gateway.
func (d *Domains) Gateway() string { return d.o.Gateway }

// HostOf returns the host name of a label, if labels have one.
func (d *Domains) HostOf(label string) string {
	if d.o.Sites == "" || label == "" {
		return ""
	}
	return label + "." + d.o.Sites
}

// URL returns the address of a host that leads to the gateway. It is empty for no host.
func (d *Domains) URL(host string) string {
	switch {
	case host == "":
		return ""
	case d.o.Certs != nil:
		return origin("https", host, d.o.HTTPSPort) + "/"
	}
	return origin(d.gateway.Scheme, host, d.gateway.Port()) + "/"
}

func origin(scheme, host, port string) string {
	if port != "" {
		host = net.JoinHostPort(host, port)
	}
	return scheme + "://" + host
}

// WWWCounterpart returns a host name with www if it has none, and without it otherwise.
func WWWCounterpart(host string) string {
	if bare, ok := strings.CutPrefix(host, "www."); ok {
		return bare
	}
	return "www." + host
}

// own returns the host names of the gateway itself.
func (d *Domains) own() []string {
	if d.o.Hosts == nil {
		return []string{d.gateway.Hostname()}
	}
	return append(d.o.Hosts(), d.gateway.Hostname())
}

// IsOwn reports whether the settings name a host for the gateway, in lower case. Addresses and
// local names do not count, because they get no certificate.
func (d *Domains) IsOwn(host string) bool {
	valid, ok := parse.Host(host)
	return ok && valid == host && !inDomain(host, localhost) && slices.Contains(d.own(), host)
}

// Own returns the gateway's host names that need a certificate before their first visitor: that of
// its URL, and the others that are public and have no wildcard.
func (d *Domains) Own() []string {
	hosts := slices.DeleteFunc(d.own(), func(host string) bool {
		valid, ok := parse.Host(host)
		_, public := publicsuffix.PublicSuffix(host)
		return !ok || valid != host || inDomain(host, localhost) || !public &&
			host != d.gateway.Hostname()
	})
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// Lists reports whether the settings or a name list a host. Labels and www counterparts are served
// without that, and may have no DNS record.
func (d *Domains) Lists(ctx context.Context, host string) (bool, error) {
	if slices.Contains(d.Own(), host) {
		return true, nil
	}
	n, _, err := d.o.NameAt(ctx, host)
	return slices.Contains(n.Hosts, host), err
}

// Serves reports whether a domain belongs to the gateway or a name, or is its www counterpart.
func (d *Domains) Serves(ctx context.Context, host string) (bool, error) {
	if valid, ok := parse.Host(host); !ok || valid != host {
		return false, nil
	}
	if slices.Contains(d.own(), host) {
		return true, nil
	}
	if _, ok, err := d.o.NameAt(ctx, cmp.Or(d.labelOf(host), host)); ok || err != nil {
		return ok, err
	}
	n, _, err := d.o.NameAt(ctx, WWWCounterpart(host))
	if err != nil {
		return false, err
	}
	return slices.Contains(n.Hosts, WWWCounterpart(host)), nil
}

func inDomain(host, domain string) bool { return strings.HasSuffix("."+host, "."+domain) }

// Admit returns an error if the owner of ctx may not assign host to the given IPNS name. A name
// must not capture the visitors of the gateway, of other names, or of a DNSLink website. The error
// has the status 503 if DNS fails, and none otherwise.
func (d *Domains) Admit(ctx context.Context, host, name string) error {
	if inDomain(host, d.o.Sites) {
		return fmt.Errorf("%s is in the domain for labels; rename the name instead", host)
	}
	confined := authz.OwnerOf(ctx).Confined
	for _, own := range append(d.own(), "localhost") {
		below, star := strings.CutPrefix(own, "*.")
		listed := host == own || star && inDomain(host, below)
		if host == d.gateway.Hostname() || inDomain(host, "ipfs."+own) || inDomain(host, "ipns."+own) ||
			confined && listed {
			return fmt.Errorf("%s is a host name of the gateway itself; choose another one", host)
		}
	}
	if !confined {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := d.checkDNSLink(ctx, host, name); err != nil {
		return err
	}
	// The counterpart would redirect to host.
	if counterpart := WWWCounterpart(host); strings.Contains(counterpart, ".") {
		return d.checkDNSLink(ctx, counterpart, name)
	}
	return nil
}

// checkDNSLink returns an error unless a host certainly has no DNSLink record for other content.
func (d *Domains) checkDNSLink(ctx context.Context, host, name string) error {
	links, err := d.query(ctx, "", "_dnslink."+host, dns.TypeTXT)
	if err != nil {
		return httperr.Refusal(http.StatusServiceUnavailable, fmt.Errorf("cannot tell whether %s has "+
			"another website: %w; try again later, or ask an administrator", host, err))
	}
	for _, txt := range recordsOfType[*dns.TXT](links) {
		to, ok := strings.CutPrefix(strings.Join(txt.Txt, ""), "dnslink=")
		if ok && strings.TrimSuffix(to, "/") != "/ipns/"+name {
			return fmt.Errorf("%s has a DNSLink record for other content; remove the record, or ask an "+
				"administrator", host)
		}
	}
	return nil
}

// probePath serves the IPNS name published at a host, which lets a check recognize the cluster.
const probePath = "/.well-known/underlay-name"

// Wrap responds to domain check probes. It redirects visitors of a name to HTTPS once the host has
// a certificate, and local browsers to the origin of a website.
func (d *Domains) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := d.localOrigin(r); to != "" {
			w.Header().Set("Cache-Control", "no-store")
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		plain := d.o.Certs != nil && r.TLS == nil && r.Header.Get("X-Forwarded-Proto") != "https"
		if r.URL.Path != probePath && !plain {
			next.ServeHTTP(w, r)
			return
		}
		host := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
		n, ok, err := d.o.NameAt(r.Context(), host)
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case ok && r.URL.Path == probePath:
			w.Header().Set("Cache-Control", "no-store")
			_, _ = io.WriteString(w, n.IPNS) // the client is gone if this fails
		case ok && plain && d.o.Certs.Has(r.Context(), host):
			http.Redirect(w, r, origin("https", host, d.o.HTTPSPort)+r.URL.RequestURI(),
				http.StatusPermanentRedirect)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
