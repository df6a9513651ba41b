package publicnet

import (
	"path/filepath"
	"testing"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	dssync "github.com/ipfs/go-datastore/sync"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/test"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// savedRoutingTable returns everything that a DHT stores about its peers, which have one address.
func savedRoutingTable(t *testing.T, at ma.Multiaddr) (saved []query.Entry) {
	h, err := newHost()
	testkit.Must(t, err)
	defer h.Close()
	store := dssync.MutexWrap(datastore.NewMapDatastore())
	d, err := dht.New(h, dht.Datastore(store), dht.DisableAutoRefresh())
	testkit.Must(t, err)
	for range maxSavedNodes {
		id := test.RandPeerIDFatal(t)
		h.Peerstore().AddAddr(id, at, peerstore.PermanentAddrTTL)
		_, err := d.RoutingTable().TryAddPeer(id, true, false)
		testkit.Must(t, err)
	}
	testkit.Must(t, d.Close())
	for entry, err := range datastore.QueryIter(t.Context(), store, query.Query{}) {
		testkit.Must(t, err)
		saved = append(saved, entry)
	}
	if len(saved) == 0 {
		t.Fatal("the DHT has saved nothing")
	}
	return saved
}

// The DHT dials the peers of its saved routing table, which would lead a private node back into the
// public network.
func TestPrivateNodeForgetsTheRoutingTable(t *testing.T) {
	saved := savedRoutingTable(t, ipfstest.New(t).PeerHost.Addrs()[0])
	dir := filepath.Join(t.TempDir(), "ipfs")
	t.Run("before the restart", func(t *testing.T) {
		store := ipfstest.Open(t, dir).Repo.Datastore()
		for _, entry := range saved {
			testkit.Must(t, store.Put(t.Context(), datastore.NewKey(entry.Key), entry.Value))
		}
	})
	store := ipfstest.Open(t, dir).Repo.Datastore()
	for _, entry := range saved {
		if kept, err := store.Has(t.Context(), datastore.NewKey(entry.Key)); kept || err != nil {
			t.Errorf("the private node keeps %s: %v", entry.Key, err)
		}
	}
}
