package ipfs

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/test/testkit"
)

// rootProvider is a routing system that knows one provider of one block.
type rootProvider struct {
	root cid.Cid
	node peer.AddrInfo
}

func (r rootProvider) FindProvidersAsync(_ context.Context, c cid.Cid, _ int) <-chan peer.AddrInfo {
	found := make(chan peer.AddrInfo, 1)
	defer close(found)
	if c == r.root {
		found <- r.node
	}
	return found
}

// soleHolder downloads every block itself.
type soleHolder struct{ done func(cid.Cid) }

func (soleHolder) Get(ctx context.Context, c cid.Cid, from exchange.Sources) (block.Block, error) {
	return from.Outside(ctx, c)
}

func (s soleHolder) Done(c cid.Cid, _ bool) { s.done(c) }

// A holder got the root from a member that has died since, and the source announces only that root.
func TestSharedFetchFindsTheProviderOfItsRoot(t *testing.T) {
	t.Parallel()
	source, target := newNode(t), newNode(t)
	tr := addTree(t, source, "announced by its root")
	testkit.Must(t, target.DAG.Add(t.Context(), tr.root))
	target.ContentDiscovery.(*ancestorDiscovery).inner = rootProvider{tr.root.Cid(),
		peer.AddrInfo{ID: source.Identity, Addrs: source.PeerHost.Addrs()}}
	var storedWhenDone atomic.Bool
	sharing := soleHolder{func(c cid.Cid) {
		if c == tr.left.Cid() {
			storedWhenDone.Store(stored(t, target, c)[0])
		}
	}}
	testkit.Must(t, newPins(t, target).FetchOnto(within(t, 40*time.Second),
		pinOf(tr.root, clusterapi.PinModeRecursive), FetchOptions{Sharing: sharing}))
	if !storedWhenDone.Load() {
		t.Error("Done was not called after the leaf was stored")
	}
}
