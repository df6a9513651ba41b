package rpc

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/member"
)

// provideAnywhere serves routing/provide and provide/once for the blocks of all peers. A provider
// record leads to the node that has sent it, so only a node that has a block may announce it.
func provideAnywhere(k kubo, nodes nodes, peers link.Members) http.Handler {
	own := nodes.own.Blockstore
	queued := announcer{own, peers, link.NewMethod[blockArg, []byte](peers,
		nodePath+"/api/v0/provide/once", link.CallTimeout, nil)}
	immediate := announcer{own, peers, link.NewMethod[blockArg, []byte](peers,
		nodePath+"/api/v0/routing/provide", 0, nil)}
	return k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		node := ipfs.CopyNode(nodes.outline)
		node.DAG = merkledag.NewDAGService(node.Blocks)
		node.Provider = clusterProvider{node.Provider, queued, r.Context()}
		if node.HasActiveDHTClient() {
			node.DHTClient = clusterDHT{node.DHTClient, immediate}
		}
		return node, nil
	})
}

// announcer announces a block on this peer if it is here, and otherwise on a peer that has it.
type announcer struct {
	own           blockstore.Blockstore
	peers         link.Members
	remoteProvide *link.Method[blockArg, []byte] // fails on a peer without the block
}

func (a announcer) announce(ctx context.Context, c cid.Cid, here func() error) error {
	has, err := a.own.Has(ctx, c)
	if err != nil {
		return err
	}
	if has {
		return here()
	}
	ids, err := member.Others(ctx, a.peers)
	if err != nil {
		return err
	}
	// The first success ends the wait, so that a distant or stalled member does not delay each block.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := syncs.Parallel(ids, func(id peer.ID) error {
		_, err := a.remoteProvide.Call(ctx, id, blockArg{clusterapi.NewCid(c)})
		if err == nil {
			cancel()
		}
		return err
	})
	if slices.Contains(errs, nil) {
		return nil
	}
	return joinTexts(slices.Insert(errs, 0, fmt.Errorf("no peer could announce block %s", c)))
}

// clusterProvider is the queue of announcements, for one request.
type clusterProvider struct {
	kubonode.DHTProvider
	announcer
	ctx context.Context // of the request
}

// ProvideOnce implements kubonode.DHTProvider.
func (p clusterProvider) ProvideOnce(keys ...multihash.Multihash) error {
	own, err := p.delegate(keys)
	if err != nil || len(own) == 0 {
		return err
	}
	return p.DHTProvider.ProvideOnce(own...)
}

// StartProviding implements kubonode.DHTProvider.
func (p clusterProvider) StartProviding(force bool, keys ...multihash.Multihash) error {
	own, err := p.delegate(keys)
	if err != nil || len(own) == 0 {
		return err
	}
	return p.DHTProvider.StartProviding(force, own...)
}

// delegate has the other peers announce their blocks, and returns those of this peer.
func (p clusterProvider) delegate(keys []multihash.Multihash) (own []multihash.Multihash, _ error) {
	for _, key := range keys {
		keep := func() error { own = append(own, key); return nil }
		if err := p.announce(p.ctx, cid.NewCidV1(cid.Raw, key), keep); err != nil {
			return nil, err
		}
	}
	return own, nil
}

// clusterDHT sends announcements immediately.
type clusterDHT struct {
	routing.Routing
	announcer
}

// Provide implements routing.Routing.
func (d clusterDHT) Provide(ctx context.Context, c cid.Cid, send bool) error {
	return d.announce(ctx, c, func() error { return d.Routing.Provide(ctx, c, send) })
}
