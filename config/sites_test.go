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
		var fs faults
		if g.checkSites(&fs); !strings.HasPrefix(fmt.Sprint(fs.err()), want) {
			t.Errorf("got %v, want %s", fs.err(), want)
		}
	}
}
