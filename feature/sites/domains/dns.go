package domains

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// query returns the records of a type from a DNS server, by default the resolver. A name that does
// not exist has none.
func (d *Domains) query(ctx context.Context, server, name string, kind uint16) ([]dns.RR, error) {
	servers := []string{cmp.Or(server, d.o.Resolver)}
	if servers[0] == "" {
		if isReserved(name) {
			return nil, nil
		}
		conf, err := dns.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil || len(conf.Servers) == 0 {
			return nil, errors.New("this peer knows no DNS resolver; set gateway.dns_server")
		}
		servers = nil
		for _, ip := range conf.Servers {
			servers = append(servers, net.JoinHostPort(ip, conf.Port))
		}
	}
	question := new(dns.Msg).SetQuestion(dns.Fqdn(name), kind)
	var failure error
	for _, server := range servers {
		reply, _, err := new(dns.Client).ExchangeContext(ctx, question, server)
		if err == nil && reply.Truncated {
			reply, _, err = (&dns.Client{Net: "tcp"}).ExchangeContext(ctx, question, server)
		}
		switch {
		case err != nil:
			failure = errors.New("the DNS server does not answer")
		case reply.Rcode == dns.RcodeSuccess && len(reply.Answer) == 0 && !reply.Authoritative &&
			!reply.RecursionAvailable: // a referral
			failure = errors.New("the DNS server does not resolve this name")
		case reply.Rcode == dns.RcodeSuccess || reply.Rcode == dns.RcodeNameError:
			return reply.Answer, nil
		default:
			failure = fmt.Errorf("the DNS server answers %s", dns.RcodeToString[reply.Rcode])
		}
	}
	return nil, fmt.Errorf("look up %s: %w", name, failure)
}

// isReserved reports whether a name cannot be registered (RFC 2606).
func isReserved(name string) bool {
	return slices.ContainsFunc([]string{"test", "example", "invalid", "localhost", "example.com",
		"example.net", "example.org"}, func(domain string) bool { return inDomain(name, domain) })
}

// recordsOfType returns the records of one type.
func recordsOfType[T dns.RR](records []dns.RR) (found []T) {
	for _, r := range records {
		if t, ok := r.(T); ok {
			found = append(found, t)
		}
	}
	return found
}

func normalize(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// route is the result of resolving a host name in DNS.
type route struct {
	aliases []string // targets of CNAME records
	addrs   []netip.Addr
	ttl     time.Duration
}

// routeOf resolves a host name or an IP address at a DNS server.
func (d *Domains) routeOf(ctx context.Context, server, host string) (r route, err error) {
	if inDomain(host, "localhost") { // as in browsers
		host = "127.0.0.1"
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return route{addrs: []netip.Addr{ip}}, nil
	}
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		records, err := d.query(ctx, server, host, kind)
		if err != nil {
			return r, err
		}
		for _, record := range records {
			r.ttl = max(r.ttl, time.Duration(record.Header().Ttl)*time.Second)
			if alias, ok := record.(*dns.CNAME); ok {
				r.aliases = append(r.aliases, normalize(alias.Target))
			} else if record.Header().Rrtype == kind {
				if ip, err := netip.ParseAddr(dns.Field(record, 1)); err == nil {
					r.addrs = append(r.addrs, ip.Unmap())
				}
			}
		}
	}
	return r, nil
}

// withParents returns a host name and its parents, without the top-level domain.
func withParents(host string) (names []string) {
	for ; strings.Contains(host, "."); _, host, _ = strings.Cut(host, ".") {
		names = append(names, host)
	}
	return names
}

// zoneOf returns the zone of a host and one of its name servers, or empty names.
func (d *Domains) zoneOf(ctx context.Context, host string) (zone, server string, err error) {
	for _, zone := range withParents(host) {
		records, err := d.query(ctx, "", zone, dns.TypeNS)
		if err != nil {
			return "", "", err
		}
		for _, ns := range recordsOfType[*dns.NS](records) {
			if normalize(ns.Hdr.Name) == zone { // not an alias's zone
				return zone, normalize(ns.Ns), nil
			}
		}
	}
	return "", "", nil
}

// authoritativeRoute resolves a host at its zone's name server. On failure the route is
// empty.
func (d *Domains) authoritativeRoute(ctx context.Context, server, host string) (r route) {
	if server == "" {
		return r
	}
	at, _ := d.routeOf(ctx, "", server)
	if i := slices.IndexFunc(at.addrs, d.o.Dials.Allows); i >= 0 {
		r, _ = d.routeOf(ctx, net.JoinHostPort(at.addrs[i].String(), d.dnsPort), host)
	}
	return r
}

// allowedIssuers returns the certificate authorities that CAA records allow for a host, and the
// name that has the records (RFC 8659). No issuers means that all are allowed.
func (d *Domains) allowedIssuers(ctx context.Context,
	host string) (issuers []string, at string, err error) {
	for _, at := range withParents(host) {
		records, err := d.query(ctx, "", at, dns.TypeCAA)
		rules := recordsOfType[*dns.CAA](records)
		for _, rule := range rules {
			if strings.EqualFold(rule.Tag, "issue") {
				issuer, _, _ := strings.Cut(rule.Value, ";")
				issuers = append(issuers, normalize(strings.TrimSpace(issuer)))
			}
			at = normalize(rule.Hdr.Name)
		}
		if err != nil || len(rules) > 0 {
			return issuers, at, err
		}
	}
	return nil, "", nil
}
