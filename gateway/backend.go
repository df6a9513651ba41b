package gateway

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/exchange/offline"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	offlineroute "github.com/ipfs/boxo/routing/offline"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/policy"
)

// sources returns the content handler's sources of blocks and names, without denied content. With
// Gateway.NoFetch, blocks, path resolution and names use only the node's own stores. With
// Options.HeldOnly, blocks come only from the cluster, names from everywhere. The node's own path
// resolvers cannot be used here, because they see denied blocks.
func sources(o Options, cfg *config.Config) (c content.Options, err error) {
	n := o.Node
	store := n.Blocks.Blockstore()
	near := blockservice.New(store, o.Held) // blocks from near count as cached
	all := n.Blocks
	records := routing.ValueStore(n.Routing)
	names := n.Namesys
	if cfg.Gateway.NoFetch {
		near = blockservice.New(store, offline.Exchange(store))
		records = offlineroute.NewOfflineRouter(n.Repo.Datastore(), n.RecordValidator)
		names, err = localNames(n, cfg, records)
		if err != nil {
			return c, err
		}
		names = o.NamesOver(names)
	}
	if cfg.Gateway.NoFetch || o.HeldOnly {
		all = near
	}
	c.Blocks = allowedBlocks(all, o.Policy)
	c.ForBlocks = o.ForBlocks
	c.Cache = hot.New(hot.Options{Fetch: c.Blocks.GetBlock, Local: c.Blocks.Blockstore().Get,
		Memory: o.CacheBytes, Timeout: o.Limits.RetrievalTimeout,
		Generation: func() uint64 { return o.Policy.Generation() + o.Removals() }}) // both only grow

	opts := []boxo.BackendOption{boxo.WithValueStore(records),
		boxo.WithNameSystem(o.Policy.Names(names))}
	backend, err := boxo.NewBlocksBackend(c.Blocks, opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend: %w", err)
	}
	c.Backend = limits.Backend(backend, c.Blocks, o.Limits.MaxPathDepth)
	c.Near, err = boxo.NewBlocksBackend(allowedBlocks(near, o.Policy), opts...)
	if err != nil {
		return c, fmt.Errorf("make gateway backend of cached blocks: %w", err)
	}
	return c, nil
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

// allowedBlocks returns a view of a block service without the denied blocks. It wraps the
// blockstore and the exchange, because sessions bypass the service and use both directly.
func allowedBlocks(of blockservice.BlockService, p *policy.Policy) blockservice.BlockService {
	var o []blockservice.Option
	if bounded, ok := of.(blockservice.BoundedBlockService); ok {
		o = append(o, blockservice.WithAllowlist(bounded.Allowlist()))
	}
	return blockservice.New(allowedStore{of.Blockstore(), p},
		allowedExchange{of.Exchange(), of.Exchange(), p}, o...)
}

// allowedStore is a blockstore whose reads of denied blocks fail with [policy.Denied]. Has is not
// checked: boxo calls it only for only-if-cached, and package content does not forward that header.
type allowedStore struct {
	blockstore.Blockstore
	policy *policy.Policy
}

// Get implements blockstore.Blockstore. A request that reads many blocks yields here.
func (s allowedStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := s.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	limits.Yield(ctx)
	return s.Blockstore.Get(ctx, c)
}

// allowedExchange is an exchange, or a session of one, that never requests denied blocks.
type allowedExchange struct {
	exchange.Interface
	fetcher exchange.Fetcher // the exchange itself, or the session
	policy  *policy.Policy
}

// NewSession implements exchange.SessionExchange.
func (x allowedExchange) NewSession(ctx context.Context) exchange.Fetcher {
	if s, ok := x.Interface.(exchange.SessionExchange); ok {
		x.fetcher = s.NewSession(ctx)
	}
	return x
}

// GetBlock implements exchange.Fetcher.
func (x allowedExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := x.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	return x.fetcher.GetBlock(ctx, c)
}

// GetBlocks implements exchange.Fetcher. Denied blocks are omitted, as if no peer had them.
func (x allowedExchange) GetBlocks(ctx context.Context,
	cids []cid.Cid) (<-chan blocks.Block, error) {
	return x.fetcher.GetBlocks(ctx, slices.DeleteFunc(slices.Clone(cids),
		func(c cid.Cid) bool { return x.policy.Block(c).Denied }))
}
