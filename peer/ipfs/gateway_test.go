package ipfs

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

const (
	someGateway  = "/dns4/gw.example.org/tcp/443/tls/http"
	otherGateway = "/dns4/other.example.org/tcp/443/tls/http"
	operators    = "/ip4/127.0.0.1/tcp/1"
)

// isolated leaves a public node no host to contact.
func isolated(conf *kuboconfig.Config) error {
	conf.Bootstrap, conf.DNS.Resolvers = nil, nil
	conf.Routing = kuboconfig.Routing{Type: kuboconfig.NewOptionalString("none")}
	conf.AutoConf.Enabled = kuboconfig.False
	conf.Discovery.MDNS.Enabled, conf.Swarm.DisableNatPortMap = false, true
	return nil
}

// Only a public node announces the gateway, after the operator's addresses. Members are not told.
func TestAnnounceGateway(t *testing.T) {
	for _, public := range []bool{true, false} {
		node, err := Open(context.Background(), Options{Dir: t.TempDir() + "/ipfs", Public: public,
			CloseTimeout: 10 * time.Second,
			BuildConfig: buildConfig(isolated, func(c *kuboconfig.Config) error {
				c.Addresses.Swarm, c.Addresses.AppendAnnounce = nil, []string{operators}
				return nil
			})})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeNode(t, node) })
		for _, gateway := range []string{someGateway, otherGateway, ""} {
			addr, _ := ma.NewMultiaddr(gateway) // nil if it is empty
			AnnounceGateway(node, addr)
			addrs := node.PeerHost.Addrs()
			if ma.Contains(addrs, addr) != (public && addr != nil) ||
				!ma.Contains(addrs, ma.StringCast(operators)) ||
				gateway != someGateway && ma.Contains(addrs, ma.StringCast(someGateway)) {
				t.Errorf("public %t, gateway %q: the node announces %v", public, gateway, addrs)
			}
			if got := fmt.Sprint(Addrs(node)); got != "["+operators+"/p2p/"+node.Identity.String()+"]" {
				t.Errorf("public %t, gateway %q: members get %s", public, gateway, got)
			}
		}
		if _, ok := node.ContentDiscovery.(*ancestorDiscovery).inner.(withoutGateway); !ok {
			t.Errorf("the node finds providers with a %T", node.ContentDiscovery)
		}
	}
}

type oneProvider peer.AddrInfo

func (p oneProvider) FindProvidersAsync(context.Context, cid.Cid, int) <-chan peer.AddrInfo {
	out := make(chan peer.AddrInfo, 1)
	out <- peer.AddrInfo(p)
	close(out)
	return out
}

// A node fetches through the gateways of other clusters, but not through its own.
func TestOwnGatewayIsNoProvider(t *testing.T) {
	own := new(gatewayAddr)
	own.addr.Store(new(ma.StringCast(someGateway)))
	all := []ma.Multiaddr{ma.StringCast(someGateway), ma.StringCast(otherGateway)}
	discovery := withoutGateway{oneProvider{Addrs: all}, own}
	found := <-discovery.FindProvidersAsync(t.Context(), cid.Undef, 0)
	if got := fmt.Sprint(found.Addrs); got != "["+otherGateway+"]" {
		t.Errorf("got %s, want only %s", got, otherGateway)
	}
}
