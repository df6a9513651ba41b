package gateway

import (
	"fmt"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange/offline"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	offlineroute "github.com/ipfs/boxo/routing/offline"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	kuborouting "github.com/ipfs/kubo/routing"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/readahead"
)

// sources returns the content handler's sources of blocks and names, without denied content. With
// Gateway.NoFetch, blocks, path resolution and names use only the node's own stores. With
// Options.HeldOnly, blocks come only from the cluster, names from everywhere. The node's own path
// resolvers cannot be used here, because they see denied blocks.
func (g *Gateway) sources(o Options, cfg *config.Config,
	names namesys.NameSystem) (c content.Options, err error) {
	n := o.Node
	store := n.Blocks.Blockstore()
	inCluster := blockservice.New(store, o.MemberExchange) // these blocks count as cached
	all := n.Blocks
	records := routing.ValueStore(n.Routing)
	if cfg.Gateway.NoFetch {
		inCluster = blockservice.New(store, offline.Exchange(store))
		records = localRecords(n)
	}
	if cfg.Gateway.NoFetch || o.HeldOnly {
		all = inCluster
	}
	c.ReadAhead = readahead.New(allowedBlocks(all, o.Policy), o.Cold.Hints)
	c.Blocks = c.ReadAhead.Blocks
	c.ForBlocks = o.ForBlocks
	c.WithoutGateways = o.WithoutGateways
	c.Cache = hot.New(hot.Options{Fetch: c.Blocks.GetBlock,
		Local: o.Cold.local(c.Blocks.Blockstore()), Distant: o.Cold.Hints != nil,
		Memory: o.CacheBytes, Timeout: o.Limits.RetrievalTimeout, Background: g.background,
		Generation: func() uint64 { return o.Policy.Generation() + o.Removals() }}) // both only grow

	opts := []boxo.BackendOption{boxo.WithValueStore(records),
		boxo.WithNameSystem(o.Policy.Names(names))}
	backend, err := boxo.NewBlocksBackend(c.Blocks, opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend: %w", err)
	}
	c.Backend = limits.Backend(backend, c.Blocks, o.Limits.MaxPathDepth)
	c.ClusterBackend, err = boxo.NewBlocksBackend(allowedBlocks(inCluster, o.Policy), opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend of cached blocks: %w", err)
	}
	return c, nil
}

func localRecords(n *core.IpfsNode) routing.ValueStore {
	return offlineroute.NewOfflineRouter(kuborouting.DHTValueDatastore(n.Repo.Datastore()),
		n.RecordValidator)
}

// nameSystem returns the node's name system, or an offline one with Gateway.NoFetch.
func nameSystem(o Options, cfg *config.Config) (namesys.NameSystem, error) {
	n := o.Node
	if !cfg.Gateway.NoFetch {
		return n.Namesys, nil
	}
	size := cfg.Ipns.ResolveCacheSize
	if size < 0 {
		return nil, fmt.Errorf("setting Ipns.ResolveCacheSize is %d: it must not be negative", size)
	}
	if size == 0 {
		size = kubonode.DefaultIpnsCacheSize
	}
	names, err := namesys.NewNameSystem(localRecords(n),
		namesys.WithDatastore(n.Repo.Datastore()),
		namesys.WithDNSResolver(n.DNSResolver),
		namesys.WithCache(size),
		namesys.WithMaxCacheTTL(cfg.Ipns.MaxCacheTTL.WithDefault(config.DefaultIpnsMaxCacheTTL)))
	if err != nil {
		return nil, fmt.Errorf("make offline name system: %w", err)
	}
	return o.WrapNames(names), nil
}
