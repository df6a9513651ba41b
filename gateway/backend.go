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
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
)

// sources returns the content handler's sources of blocks and names, without denied content. With
// Gateway.NoFetch, blocks, path resolution and names use only the node's own stores. With
// Options.HeldOnly, blocks come only from the cluster, names from everywhere. The node's own path
// resolvers cannot be used here, because they see denied blocks.
func sources(o Options, cfg *config.Config) (c content.Options, err error) {
	n := o.Node
	store := n.Blocks.Blockstore()
	near := blockservice.New(store, offline.Exchange(store))
	if !cfg.Gateway.NoFetch {
		if o.Held != nil {
			near = blockservice.New(store, o.Held)
		}
		blocks := n.Blocks
		if o.HeldOnly {
			blocks = near
		}
		return readBlocks(o, blocks, near, n.Routing, n.Namesys)
	}
	records := offlineroute.NewOfflineRouter(n.Repo.Datastore(), n.RecordValidator)
	names, err := localNames(n, cfg, records)
	if err != nil {
		return c, err
	}
	if o.NamesOver != nil {
		names = o.NamesOver(names)
	}
	return readBlocks(o, near, near, records, names)
}

func localNames(n *core.IpfsNode, cfg *config.Config,
	records routing.ValueStore) (namesys.NameSystem, error) {
	size := cfg.Ipns.ResolveCacheSize
	if size < 0 {
		return nil, fmt.Errorf("setting Ipns.ResolveCacheSize is %d: it must not be negative", size)
	}
	if size == 0 {
		size = kubonode.DefaultIpnsCacheSize
	}
	names, err := namesys.NewNameSystem(records,
		namesys.WithDatastore(n.Repo.Datastore()),
		namesys.WithDNSResolver(n.DNSResolver),
		namesys.WithCache(size),
		namesys.WithMaxCacheTTL(cfg.Ipns.MaxCacheTTL.WithDefault(config.DefaultIpnsMaxCacheTTL)))
	if err != nil {
		return nil, fmt.Errorf("make offline name system: %w", err)
	}
	return names, nil
}

// readBlocks returns sources that read allowed content from blocks at a bounded cost. Blocks in
// near count as cached.
func readBlocks(o Options, blocks, near blockservice.BlockService, records routing.ValueStore,
	names namesys.NameSystem) (c content.Options, err error) {
	opts := []boxo.BackendOption{boxo.WithValueStore(records),
		boxo.WithNameSystem(o.Policy.Names(names))}
	allowed := o.Policy.Blocks(limits.Yielding(blocks))
	all, err := boxo.NewBlocksBackend(allowed, opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend: %w", err)
	}
	cached, err := boxo.NewBlocksBackend(o.Policy.Blocks(near), opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend of cached blocks: %w", err)
	}
	return content.Options{Blocks: allowed, Near: cached, ForBlocks: o.ForBlocks,
		Backend: limits.Backend(all, allowed, o.Limits.MaxPathDepth)}, nil
}

// newCache returns the cache of popular files.
func newCache(o Options, blocks blockservice.BlockService) (*hot.Cache, error) {
	generation := o.Policy.Generation
	if o.Removals != nil { // both numbers only grow
		generation = func() uint64 { return o.Policy.Generation() + o.Removals() }
	}
	return hot.New(hot.Options{Blocks: blocks, Local: blocks.Blockstore(), Memory: o.CacheBytes,
		Timeout: o.Limits.RetrievalTimeout, Generation: generation})
}
