package domains

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
)

const (
	checkTimeout = 5 * time.Second
	probeTimeout = 2 * time.Second
	maxProbes    = 4 // addresses probed per domain
)

// check holds the state of one DNS, HTTP and certificate check of a custom domain.
type check struct {
	*Domains
	result api.Domain
	name   string // the IPNS name
	want   route  // of the gateway
	apex   bool   // the host is the top of a zone
	// forwarded reports that another server redirects the host's visitors to the name's www host.
	forwarded bool
}

// Check tests whether visitors to host reach the given IPNS name. If only the certificate is
// missing, it orders one.
func (d *Domains) Check(ctx context.Context, host, name string) api.Domain {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	c := check{Domains: d, name: name,
		result: api.Domain{Host: host, URL: d.URL(host), Records: []api.DNSRecord{}}}
	err := c.checkRoute(ctx)
	if err == nil && c.result.State == api.DomainWorks && d.o.Certs != nil && !c.forwarded {
		err = c.checkCertificate(ctx)
	}
	if err != nil {
		c.report(api.DomainUnknown, "The check failed: %s.", err)
	}
	c.explainAlias()
	return c.result
}

func (c *check) report(state, format string, args ...any) {
	c.result.State, c.result.Text = state, fmt.Sprintf(format, args...)
}

func (c *check) checkRoute(ctx context.Context) (err error) {
	host, gateway := c.result.Host, c.gateway.Hostname()
	c.want, err = c.routeOf(ctx, "", gateway)
	if slices.ContainsFunc(c.want.addrs, netip.Addr.IsUnspecified) {
		return errors.New("the cluster does not know its public address; set gateway.public_url")
	}
	zone, server, zoneErr := c.zoneOf(ctx, host)
	c.apex = zone == host || isRegistrable(host)
	c.suggestRecord() // even if the gateway has no route
	if err != nil {
		return err
	}
	seen, err := c.routeOf(ctx, "", host)
	switch {
	case err != nil:
		return err
	case c.leadsToGateway(seen):
		c.checkGateway(ctx, seen)
	case zoneErr != nil: // the advice depends on the zone
		return zoneErr
	case c.leadsToGateway(c.authoritativeRoute(ctx, server, host)):
		c.report(api.DomainCached, "The record is right, but DNS resolvers still have the old "+
			"answer. Wait up to %.0f minutes.", cmp.Or(seen.ttl, time.Hour).Minutes()+1)
	case len(seen.addrs)+len(seen.aliases) == 0:
		c.report(api.DomainNoRecord, "%s has no DNS record yet. Enter it at the domain's provider.",
			host)
	default:
		c.checkForeignRoute(ctx, seen)
	}
	return nil
}

func (c *check) isGateway(ip netip.Addr) bool { return slices.Contains(c.want.addrs, ip) }

// foreignAddrs returns the addresses of a route that are not the gateway's.
func (c *check) foreignAddrs(r route) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(r.addrs), c.isGateway)
}

func (c *check) leadsToGateway(r route) bool {
	return slices.Contains(r.aliases, c.gateway.Hostname()) ||
		len(r.addrs) > 0 && len(c.foreignAddrs(r)) == 0
}

// checkGateway checks that the gateway responds when the DNS record is correct.
func (c *check) checkGateway(ctx context.Context, seen route) {
	host := c.result.Host
	c.report(api.DomainUnreachable, "The record is right, but this peer gets no answer from %s. Ask "+
		"the operator to check the gateway's address and firewall.", c.probeOrigin())
	for _, ip := range seen.addrs[:min(len(seen.addrs), maxProbes)] {
		got := c.probe(ctx, ip)
		switch {
		case got.ours:
			c.report(api.DomainWorks, "%s works.", host)
			return
		case got.badCertificate:
			c.reportBalancerCertificate()
		case got.status != 0:
			c.report(api.DomainProxy, "The record is right, but a proxy before the gateway answers with "+
				"status %d. Ask the operator to pass on requests for %s with their Host header.",
				got.status, host)
		}
	}
}

func (c *check) reportBalancerCertificate() {
	c.report(api.DomainCertificate, "The record is right, but the load balancer has no "+
		"certificate for %s. Ask the operator to add one.", c.result.Host)
}

// checkForeignRoute checks a host with other addresses than the gateway's. They may be a CDN's, or
// those that the gateway's balancer has given to the provider of a flattened record.
func (c *check) checkForeignRoute(ctx context.Context, seen route) {
	host, others := c.result.Host, c.foreignAddrs(seen)
	wrong := func(kind string, to any) {
		if len(seen.aliases) > 0 {
			kind, to = "CNAME", seen.aliases[0]
		}
		c.report(api.DomainWrongRecord, "The %s record of %s leads to %s, which is not this cluster. "+
			"Remove it, and keep only the records shown.", kind, host, to)
	}
	if len(others) == 0 { // an alias that leads nowhere
		wrong("", nil)
	}
	for _, ip := range others[:min(len(others), maxProbes)] {
		got := c.probe(ctx, ip)
		switch {
		case got.ours:
			c.report(api.DomainWorks, "%s works, through %s.", host, ip)
		case got.gatewayCertificate:
			c.reportBalancerCertificate()
			return
		case got.redirect == "www."+host:
			c.checkForward(ctx, got.redirect)
			return
		case got.proxy:
			c.report(api.DomainProxy, "%s leads to a proxy or CDN at %s, which answers with status %d in "+
				"the place of the gateway. Turn the proxy off (\"DNS only\"), or let it pass on all "+
				"requests with their Host header.", host, ip, got.status)
			return
		case got.status != 0 || ip.Is4() || c.result.State == "": // this peer may have no IPv6
			wrong(typeOf(ip), ip)
			return
		}
	}
}

// probeResult is the result of a probe. The zero value means no response.
type probeResult struct {
	status                      int
	redirect                    string // the host in the Location header
	ours, proxy, badCertificate bool
	gatewayCertificate          bool // the bad certificate names the gateway's own host
}

// probeOrigin returns the origin to probe. The gateway's own HTTPS works only after a probe passes.
func (c *check) probeOrigin() string {
	if c.o.Certs != nil {
		return origin("http", c.result.Host, c.o.HTTPPort)
	}
	return strings.TrimSuffix(c.result.URL, "/")
}

// probe asks the server at an address which name it has for the host. It follows no redirect.
func (c *check) probe(ctx context.Context, ip netip.Addr) (a probeResult) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.probeOrigin()+probePath, nil)
	if err != nil || !c.isGateway(ip) && !c.o.Dials.Allows(ip) {
		return a
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSHandshakeTimeout: probeTimeout,
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		}}
	resp, err := transport.RoundTrip(req)
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return probeResult{badCertificate: true,
			gatewayCertificate: bad.UnverifiedCertificates[0].VerifyHostname(c.gateway.Hostname()) == nil}
	}
	if err != nil {
		return a
	}
	defer resp.Body.Close()
	if to, err := resp.Location(); err == nil {
		a.redirect = strings.ToLower(to.Hostname())
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(len(c.name))+1))
	a.status, a.ours = resp.StatusCode, err == nil && string(body) == c.name
	a.proxy = slices.ContainsFunc([]string{"Via", "CF-Ray", "X-Cache", "Cache-Status", "Proxy-Status"},
		func(header string) bool { return resp.Header.Get(header) != "" })
	return a
}

// checkCertificate checks CAA records even if there is a certificate, because renewals need them.
func (c *check) checkCertificate(ctx context.Context) error {
	allowed, at, err := c.allowedIssuers(ctx, c.result.Host)
	var ours []string
	if len(allowed) > 0 {
		ours, err = c.o.Certs.Issuers(ctx)
	}
	if err != nil {
		return err
	}
	if len(ours) > 0 &&
		!slices.ContainsFunc(ours, func(ca string) bool { return slices.Contains(allowed, ca) }) {
		c.result.Records = append(c.result.Records,
			api.DNSRecord{Name: at, Type: "CAA", Value: fmt.Sprintf("0 issue %q", ours[0])})
		c.report(api.DomainCAA, "The CAA records of %s forbid certificates from %s. Add the CAA record "+
			"shown.", at, ours[0])
	} else if err := c.o.Certs.Order(ctx, c.result.Host); err != nil {
		c.report(api.DomainCertificate, "The record is right, and %s.", err)
	}
	return nil
}
