package gateway

import (
	"context"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/gatewayspec"
)

// specHosts returns the hosts in the rules of the specifications.
func specHosts() map[string]Host {
	return map[string]Host{
		gatewayspec.PathHost:      noSite(gatewayconf.Deserialised),
		gatewayspec.SubdomainHost: noSite(gatewayconf.Subdomain),
		gatewayspec.TrustlessHost: noSite(gatewayconf.Trustless),
	}
}

// newSpecNode returns a node with the content of the rules.
func newSpecNode(t *testing.T, f *gatewayspec.Fixture) *core.IpfsNode {
	t.Helper()
	t.Setenv("IPFS_NS_MAP", f.DNSLinks())
	node := newNode(t, false, nil)
	if err := node.Blocks.AddBlocks(t.Context(), f.Blocks); err != nil {
		t.Fatal(err)
	}
	api, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatal(err)
	}
	for name, record := range f.Records {
		if err := api.Routing().Put(context.Background(), "/ipns/"+name, record,
			options.Routing.AllowOffline(true)); err != nil {
			t.Fatalf("put the record of %s: %v", name, err)
		}
	}
	return node
}

// Responses from the cache and over HTTP/2 follow the specifications like those of the handler.
func TestSpecifications(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	pins := &pinList{}
	pins.set(cid.MustParse(f.Site()), true)
	g := start(t, Options{Node: newSpecNode(t, f), Hosts: specHosts(), Pins: pins})
	address := g.Addr().String()
	for _, turn := range []string{"cold", "from memory"} {
		t.Run(turn, func(t *testing.T) { gatewayspec.Run(t, address, f.Rules()) })
	}
	t.Run("HTTP2", func(t *testing.T) { gatewayspec.RunHTTP2(t, address, f.Rules()) })
}
