package domains

import (
	"context"
	"fmt"
	"net/netip"

	"golang.org/x/net/publicsuffix"

	"github.com/underlay/underlay/api"
)

// This file chooses the record for a domain. The apex of a zone cannot have a CNAME record.

// isRegistrable reports whether a host is directly below a public suffix, as example.co.uk is. Such
// a host is an apex even before its zone exists.
func isRegistrable(host string) bool {
	domain, err := publicsuffix.EffectiveTLDPlusOne(host)
	return err == nil && domain == host
}

// suggestRecord lists the record that leads to the gateway. It never lists the addresses behind a
// host name: DNS does not show whether they change, because an alias of a balancer looks like A
// records.
func (c *check) suggestRecord() {
	gateway := c.gateway.Hostname()
	record := api.DNSRecord{Name: c.result.Host, Type: "CNAME", Value: gateway + "."}
	if ip, err := netip.ParseAddr(gateway); err == nil {
		record.Type, record.Value = typeOf(ip), ip.String()
	} else if c.apex {
		record.Type = "ALIAS"
	}
	c.result.Records = append(c.result.Records, record)
}

func typeOf(ip netip.Addr) string {
	if ip.Is4() {
		return "A"
	}
	return "AAAA"
}

// explainAlias says how to enter an ALIAS record, if one is suggested and missing.
func (c *check) explainAlias() {
	r := &c.result
	missing := r.State == api.DomainNoRecord || r.State == api.DomainWrongRecord
	if !missing || r.Records[0].Type != "ALIAS" {
		return
	}
	balancer := "the gateway's load balancer"
	if n := len(c.want.aliases); n > 0 {
		balancer = c.want.aliases[n-1]
	}
	r.Text += fmt.Sprintf(" Providers call this record ALIAS, ANAME or a flattened CNAME; in "+
		"Route 53 it is an alias to %s. If yours has none, use the domain www.%s, and redirect %[2]s "+
		"to it. Enter no IP addresses unless the operator says that they are fixed.", balancer, r.Host)
}

// checkForward checks a host whose visitors are redirected to its www host by another server.
func (c *check) checkForward(ctx context.Context, www string) {
	c.forwarded = true
	n, ok, err := c.o.NameAt(ctx, www)
	switch {
	case err != nil:
		c.report(api.DomainUnknown, "The check failed: %s.", err)
	case ok && n.IPNS == c.name:
		c.report(api.DomainWorks, "%s redirects to %s.", c.result.Host, www)
	default:
		c.report(api.DomainWrongRecord, "%s redirects to %s, which is not a domain of this name. Add "+
			"that domain, or replace the redirect with the record shown.", c.result.Host, www)
	}
}
