package ipfs

import (
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	kuboconfig "github.com/ipfs/kubo/config"
)

// joinPublicNetwork configures which hosts a public node contacts, and what it sends them.
// docs/operate/public-network.md has the reasons. Kubo's own defaults point to a company that has
// ceased operations.
func joinPublicNetwork(conf *kuboconfig.Config) {
	conf.Bootstrap = bootstrappers()
	conf.DNS.Resolvers = map[string]string{"eth.": "https://dns.eth.limo/dns-query"}
	conf.Routing.DelegatedRouters = []string{"https://cid.contact/routing/v1/providers"}
	conf.Ipns.DelegatedPublishers = []string{}
	conf.AutoTLS.Enabled = kuboconfig.False
	conf.Provide.Strategy = kuboconfig.NewOptionalString("pinned+mfs")
	// The holders of a pin announce it, see package publicnet.
	conf.Import.FastProvideRoot = kuboconfig.False
}

// bootstrappers returns the nodes for the first contact with the public network.
func bootstrappers() []string {
	return []string{
		// The libp2p project, with three implementations.
		"/dnsaddr/bootstrap.libp2p.io/p2p/QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN",
		"/dnsaddr/bootstrap.libp2p.io/p2p/QmQCU2EcMqAqQPR2i9bChDtGNJchTbq5TbXJJ16u19uLTa",
		"/dnsaddr/bootstrap.libp2p.io/p2p/QmbLHAnMoJPWSCR5Zhtx6BHJX9KiKNN6tpvbUcqanj75Nb",
		"/dnsaddr/bootstrap.libp2p.io/p2p/QmcZf59bWwK5XFi76CZX8cbJ4BhTzzA3gU1ZjYZcYW3dwt",
		"/dnsaddr/va1.bootstrap.libp2p.io/p2p/12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8",
		// Protocol Labs. It needs no DNS.
		"/ip4/104.131.131.82/tcp/4001/p2p/QmaCpDMGvV2BGHeYERUEnRQAwe3N8SzbUtfsmvsqQLuvuJ",
		"/ip4/104.131.131.82/udp/4001/quic-v1/p2p/QmaCpDMGvV2BGHeYERUEnRQAwe3N8SzbUtfsmvsqQLuvuJ",
	}
}

// IsMember reports whether a node is this one, or belongs to another member that has sent it a
// hello.
func IsMember(node *core.IpfsNode, id peer.ID) bool {
	members, err := Members(node)
	return id == node.Identity || err == nil && members.Admitted(id)
}
