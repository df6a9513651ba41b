package ipns

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	irouting "github.com/ipfs/kubo/routing"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// oneRecord is a network that has one record, and counts the searches.
type oneRecord struct {
	irouting.ProvideManyRouter
	record   []byte
	searches atomic.Int32
}

func (n *oneRecord) SearchValue(context.Context, string, ...routing.Option) (<-chan []byte, error) {
	n.searches.Add(1)
	found := make(chan []byte, 1)
	found <- n.record
	close(found)
	return found, nil
}

// A stored record outdates every cached result for its name, on another peer too. The network is
// still searched for a newer record, once for each stored one.
func TestStoredRecordOutdatesCachedResults(t *testing.T) {
	ctx, s := authz.AsOperator(t.Context()), newState(t)
	key, name := newKey(t)
	version := func(n uint64) path.Path { return newPath(t, fmt.Sprint("version ", n)) }
	record := func(n uint64) []byte {
		raw, err := sign(key, version(n), n, time.Now().Add(2*time.Hour), time.Hour)
		testkit.Must(t, err)
		return raw
	}
	node := ipfs.CopyNode(ipfstest.New(t))
	network := &oneRecord{ProvideManyRouter: node.Routing, record: record(1)}
	node.Routing = network
	writer, reader := newNames(t, s), namesOn(t, s, node)
	cached, err := namesys.NewNameSystem(writer.Node().Routing, namesys.WithCache(8))
	testkit.Must(t, err)
	noFetch := reader.PublicNameSystem(cached)
	wantResolved(t, reader, name.AsPath(), version(1))

	for _, step := range []struct{ stored, inNetwork, want uint64 }{{2, 1, 2}, {3, 1, 3}, {4, 5, 5}} {
		network.record = record(step.inNetwork)
		network.searches.Store(0)
		testkit.Must(t, writer.put(ctx, name, record(step.stored)))
		for way, names := range map[string]namesys.NameSystem{"commands": reader.Node().Namesys,
			"gateway": reader.PublicNode().Namesys, "gateway without a search": noFetch} {
			want := version(step.want)
			if names == noFetch {
				want = version(step.stored)
			}
			got, err := names.Resolve(ctx, name.AsPath())
			if err != nil || got.Path.String() != want.String() {
				t.Errorf("%s, after record %d: got %v, %v, want %s", way, step.stored, got.Path, err, want)
			}
		}
		if n := network.searches.Load(); n != 1 {
			t.Errorf("after record %d the network was searched %d times, want once", step.stored, n)
		}
	}
}

// A TTL of 0 differs from an unknown one, however the record has arrived. Republishing keeps it.
func TestZeroTTLIsKnown(t *testing.T) {
	ctx, s := authz.AsOperator(t.Context()), newState(t)
	first, published := newKey(t)
	second, stored := newKey(t)
	value := newPath(t, "content")
	t.Setenv("IPFS_NS_MAP", "name.test:"+stored.AsPath().String()+",cid.test:"+value.String())
	n := newNames(t, s)
	testkit.Must(t, n.Node().Namesys.Publish(ctx, first, value, namesys.PublishWithTTL(0)))
	raw, err := n.extend(s.record(t, published), second)
	testkit.Must(t, err)
	testkit.Must(t, n.put(ctx, stored, raw))
	for address, want := range map[string]time.Duration{published.String(): zeroTTL,
		stored.String(): zeroTTL, "name.test": zeroTTL, "cid.test": 0} {
		p, err := path.NewPath(ipns.NamespacePrefix + address)
		testkit.Must(t, err)
		if got, err := n.PublicNode().Namesys.Resolve(ctx, p); err != nil || got.TTL != want {
			t.Errorf("%s: the TTL is %s, %v, want %s", address, got.TTL, err, want)
		}
	}
}
