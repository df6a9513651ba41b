package itest

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/gatewayspec"
)

// gatewayHosts configures the hosts in the rules of the gateway specifications.
const gatewayHosts = "gateway: {hosts: {" + gatewayspec.PathHost + ": deserialised, " +
	gatewayspec.SubdomainHost + ": subdomain, " + gatewayspec.TrustlessHost + ": trustless}}\n"

// Three peers behind a balancer follow every rule of the gateway specifications. The content and
// the IPNS records were stored through one of them.
func TestGatewaySpecificationsThroughTheBalancer(t *testing.T) {
	t.Parallel()
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	c := startWithEnv(t, []string{"IPFS_NS_MAP=" + f.DNSLinks()}, "--config",
		settingsFile(t, gatewayHosts))
	gateways := c.Balance().Gateway
	first := c.Peers[0]
	c.must(first.Upload("dag/import?pin-roots=false", f.CAR()))
	c.must(first.RPC("pin/add", f.Site()))
	c.Acked(f.Site())
	for name, record := range f.Records {
		c.must(first.Upload("routing/put?allow-offline=true&arg="+url.QueryEscape("/ipns/"+name), record))
	}
	Eventually(t, 30*time.Second, func() error {
		return first.PinnedOn(f.Site(), len(c.Peers))
	})
	for range c.Peers { // each peer handles each rule
		gatewayspec.Run(t, strings.TrimPrefix(gateways, "http://"), f.Rules())
	}
}
