package publicnet

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	bitswap "github.com/ipfs/boxo/bitswap/client"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/bitswap/network/httpnet"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/reach"
)

// fetchFrom asks one provider for the blocks along an immutable path, from a new node that knows no
// other peers. Like kubo, it prefers the provider's gateway.
func fetchFrom(ctx context.Context, provider peer.AddrInfo, target path.Path) api.CheckStep {
	if len(provider.Addrs) == 0 {
		return failed(api.StepAddress, "it is announced without a public address; %s", addressAdvice)
	}
	provider.Addrs = slices.DeleteFunc(provider.Addrs, reach.IsRelayed)
	if len(provider.Addrs) == 0 {
		return failed(api.StepRelay, "only a relay leads to it, which fails for many; %s", addressAdvice)
	}
	h, err := newHost()
	if err != nil {
		return failed(api.StepNetwork, "cannot start a node: %v", err)
	}
	defer h.Close()
	routes := bsnet.NewFromIpfsHost(h)
	if gateways, _ := network.SplitHTTPAddrs(provider); len(gateways.Addrs) > 0 {
		routes = network.New(h.Peerstore(), routes, httpnet.New(h, httpnet.WithHTTPWorkers(2)))
	}
	store := blockstore.NewIdStore(blockstore.NewBlockstore(datastore.NewNullDatastore()))
	client := bitswap.New(ctx, routes, nil, store)
	routes.Start(client)
	defer client.Close()
	defer routes.Stop()
	shown := slices.MinFunc(provider.Addrs, func(a, b ma.Multiaddr) int { return len(a) - len(b) })
	if err := routes.Connect(ctx, provider); errors.Is(err, syscall.ECONNREFUSED) {
		return failed(api.StepPort, "the port is closed at %s; check that the peer runs, and that the "+
			"port is forwarded", shown)
	} else if err != nil {
		return failed(api.StepAddress, "the node does not answer at %s; %s", shown, addressAdvice)
	}
	return fetchPath(ctx, blockservice.New(store, client), target)
}

// fetchPath fetches the root of a path, and the blocks up to its end.
func fetchPath(ctx context.Context, blocks blockservice.BlockService,
	target path.Path) api.CheckStep {
	whole, err := path.NewImmutablePath(target)
	if err == nil {
		_, err = blocks.GetBlock(ctx, whole.RootCid())
	}
	if err != nil {
		return failed(api.StepBlock, "it accepts connections, but does not send the block; it "+
			"may be a former holder, or have reached a limit on traffic")
	}
	rest := strings.Join(whole.Segments()[2:], "/")
	if rest == "" {
		return passed(api.StepBlock, "it has sent the root block")
	}
	paths := resolver.NewBasicResolver(node.FetcherConfig(blocks).UnixfsFetcher)
	last, _, err := paths.ResolveToLastNode(ctx, whole)
	if err == nil {
		_, err = blocks.GetBlock(ctx, last)
	}
	switch {
	case err == nil:
		return passed(api.StepPath, "it has sent the root block, and %s, which is %s", rest, last)
	case ctx.Err() != nil:
		return failed(api.StepPath, "it sends the root block, but not the blocks of %s", rest)
	}
	return failed(api.StepPath, "the content has no %s: %v", rest, err)
}
