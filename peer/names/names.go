package names

import (
	"context"
	"fmt"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"

	kuboconfig "github.com/ipfs/kubo/config"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/nodecopy"
	"github.com/underlay/underlay/peer/keys"
)

// Options configure Names. All are required.
type Options struct {
	Node   *core.IpfsNode   // of this peer; New does not change it
	Values records.State    // contains the records
	Keys   *keys.Keys       // the leader republishes with them
	Now    func() time.Time // by the clocks of all members
	// Nodes lists the IDs of the members' nodes.
	Nodes func(context.Context) []peer.ID

	// Sites is the domain whose subdomains are labels of published names; empty: there is none.
	Sites string
	// Follow commits the operations that store a new record, together with the version that it adds
	// to its name. nil: they are committed alone.
	Follow func(ctx context.Context, name ipns.Name, to path.Path, ops []consensus.Op) error
	// Note gets every failure of the cluster during a request, with the request's context, and
	// returns it.
	Note func(context.Context, error) error
}

// Names are the names of a cluster, on one peer.
type Names struct {
	o        Options
	node     *core.IpfsNode // see Node
	period   time.Duration  // pause between two publications of a record
	lifetime time.Duration  // of a republished record
	decoded  *lru.Cache[string, records.Record[wire.Name]]
}

// New opens the names. Records expire unless the duty Republishing runs.
func New(o Options) (*Names, error) {
	conf, err := o.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read the settings of names: %w", err)
	}
	n := &Names{o: o, node: nodecopy.Of(o.Node)}
	if n.decoded, err = lru.New[string, records.Record[wire.Name]](decodedNames); err != nil {
		return nil, err
	}
	if n.period, n.lifetime, err = schedule(conf); err != nil {
		return nil, err
	}
	n.node.Routing = &router{o.Node.Routing, n}
	n.node.Repo = namedRepo{o.Node.Repo, n}
	wider, err := widerNames(conf, n.node)
	if err != nil {
		return nil, err
	}
	n.node.Namesys = n.Over(wider)
	return n, nil
}

// Node returns a copy of the node for commands and the gateway, which resolves and publishes with
// the cluster. It shares everything else with the node.
func (n *Names) Node() *core.IpfsNode { return n.node }

// PublicNode is Node for read-only clients. Records that they store with its routing go only to the
// network.
func (n *Names) PublicNode() *core.IpfsNode {
	public := nodecopy.Of(n.node)
	public.Routing = n.readingRouter()
	return public
}

// Over returns a name system that resolves the cluster's names by its records, and other names by
// wider.
func (n *Names) Over(wider namesys.NameSystem) namesys.NameSystem {
	return &system{n, wider}
}

// Uncached returns the node's name system without its cache of other publishers' names.
func (n *Names) Uncached() (namesys.NameSystem, error) {
	wider, err := kubonode.Namesys(0, 0)(n.node.Routing, n.node.DNSResolver, n.node.Repo)
	return n.Over(wider), err
}

// widerNames is kubo's name system with its cache, for names of other publishers.
func widerNames(conf *kuboconfig.Config, node *core.IpfsNode) (namesys.NameSystem, error) {
	size := conf.Ipns.ResolveCacheSize
	if size == 0 {
		size = kubonode.DefaultIpnsCacheSize
	}
	cached := kubonode.Namesys(size,
		conf.Ipns.MaxCacheTTL.WithDefault(kuboconfig.DefaultIpnsMaxCacheTTL))
	system, err := cached(node.Routing, node.DNSResolver, node.Repo)
	if err != nil {
		return nil, fmt.Errorf("make the name system: %w", err)
	}
	return system, nil
}
