package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckSites(t *testing.T) {
	const ca = "https://ca.test/dir"
	for want, g := range map[string]Gateway{
		"<nil>":                  {TLSListen: ":443", ACMEDirectory: ca, SitesDomain: "localhost"},
		"gateway.acme_directory": {TLSListen: ":443"}, // no authority is a default
		"gateway.tls_listen":     {ACMEDirectory: ca},
		"gateway.acme_email":     {TLSListen: ":443", ACMEDirectory: ca, ACMEEmail: "ops"},
		"gateway.sites_domain":   {SitesDomain: "*.sites.test"},
		"gateway.dns_server":     {DNSServer: "192.0.2.1"},
	} {
		c := Default(env(nil))
		to := &c.Gateway
		to.TLSListen, to.ACMEDirectory, to.ACMEEmail = g.TLSListen, g.ACMEDirectory, g.ACMEEmail
		to.SitesDomain, to.DNSServer = g.SitesDomain, g.DNSServer
		if err := c.Validate(); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
