package ipfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/testkit"
)

// A restarted node can fetch at once from a peer that dials it during its start.
func TestFetchAfterBeingDialedDuringStart(t *testing.T) {
	source := newNode(t)
	for round := range 10 {
		addr, dir := freeAddr(t), t.TempDir()+"/ipfs"
		listen := func(conf *kuboconfig.Config) error {
			conf.Addresses.Swarm = []string{addr}
			return nil
		}
		target := openNode(t, dir, listen)
		info := peer.AddrInfo{ID: target.Identity, Addrs: target.PeerHost.Addrs()}
		closeNode(t, target)

		ctx, cancel := context.WithCancel(t.Context())
		dialed := make(chan struct{})
		go func() {
			defer close(dialed)
			for ctx.Err() == nil && source.PeerHost.Connect(ctx, info) != nil {
				source.PeerHost.Network().(*swarm.Swarm).Backoff().Clear(info.ID)
			}
		}()
		target = openNode(t, dir, listen)
		// Both dial at the same time, so one dial may fail.
		testkit.Await(t, "the nodes are connected", func() bool {
			return target.PeerHost.Connect(t.Context(), peer.AddrInfo{ID: source.Identity,
				Addrs: source.PeerHost.Addrs()}) == nil
		})
		tr := addTree(t, source, fmt.Sprint("round ", round))
		err := newPins(t, target).FetchOnto(within(t, 25*time.Second), // bitswap asks again after 30 s
			pinOf(tr.root, clusterapi.PinModeRecursive), FetchOptions{})
		if err != nil {
			t.Errorf("round %d: %v", round, err)
		}
		cancel()
		<-dialed
		closeNode(t, target)
	}
}

// freeAddr returns an address on loopback that nobody listens on.
func freeAddr(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", testkit.FreePort(t))
}

// Kubo saves its peers in a goroutine that may outlive the node.
func TestDatastoreRefusesCallsAfterClose(t *testing.T) {
	node, err := Open(t.Context(), Options{Dir: t.TempDir() + "/ipfs", CloseTimeout: 10 * time.Second,
		BuildConfig: buildConfig(onLoopback)})
	testkit.Must(t, err)
	store, key := node.Repo.Datastore(), core.TempBootstrapPeersKey
	closeNode(t, node)
	_, err = store.Get(t.Context(), key)
	for call, err := range map[string]error{"Get": err, "Put": store.Put(t.Context(), key, nil),
		"Sync": store.Sync(t.Context(), key)} {
		if !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s: %v", call, err)
		}
	}
}
