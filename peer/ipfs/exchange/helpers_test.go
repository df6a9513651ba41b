package exchange

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// fakeBitswap is the wider network. It has the blocks of the test, and records the requests.
type fakeBitswap struct {
	mu    sync.Mutex
	has   map[cid.Cid]blocks.Block
	asked []cid.Cid
}

func (f *fakeBitswap) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	f.mu.Lock()
	f.asked = append(f.asked, c)
	block := f.has[c]
	f.mu.Unlock()
	if block != nil {
		return block, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (f *fakeBitswap) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block, len(cids))
	defer close(out)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range cids {
		f.asked = append(f.asked, c)
		if block := f.has[c]; block != nil {
			out <- block
		}
	}
	return out, nil
}

func (*fakeBitswap) NotifyNewBlocks(context.Context, ...blocks.Block) error { return nil }
func (*fakeBitswap) Close() error                                           { return nil }

func (f *fakeBitswap) add(list ...blocks.Block) {
	for _, b := range list {
		f.has[b.Cid()] = b
	}
}

func (f *fakeBitswap) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.asked)
}

// node is one exchange with its surroundings.
type node struct {
	*Exchange
	host    host.Host
	store   blockstore.Blockstore
	bitswap *fakeBitswap
}

func newNode(t testing.TB) *node {
	t.Helper()
	return newNodeOn(t, newHost(t))
}

func newNodeOn(t testing.TB, h host.Host) *node {
	n := &node{host: h, bitswap: &fakeBitswap{has: make(map[cid.Cid]blocks.Block)}}
	n.store = blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore()))
	n.Exchange = New(h, n.store, n.bitswap, Options{})
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func newHost(t testing.TB) host.Host {
	t.Helper()
	return hosttest.New(t, libp2p.DisableRelay())
}

// newCluster makes nodes that are members of one cluster.
func newCluster(t testing.TB, size int) []*node {
	t.Helper()
	return newClusterOn(t, size, newHost)
}

// newSimulatedCluster is newCluster for a test in virtual time.
func newSimulatedCluster(t testing.TB, size int) []*node {
	t.Helper()
	net := sim.NewTestNetwork(t)
	return newClusterOn(t, size, func(t testing.TB) host.Host { return net.TestHost(t) })
}

func newClusterOn(t testing.TB, size int, newHost func(testing.TB) host.Host) []*node {
	t.Helper()
	var nodes []*node
	for range size {
		n := newNodeOn(t, newHost(t))
		for _, other := range nodes {
			testkit.Connect(t, n.host, other.host)
			n.Admit(other.host.ID(), "")
			other.Admit(n.host.ID(), "")
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// newFake makes a node with a member whose streams the handler serves.
func newFake(t testing.TB, handler func(network.Stream)) *node {
	t.Helper()
	n, h := newNode(t), newHost(t)
	h.SetStreamHandler(Protocol, handler)
	testkit.Connect(t, n.host, h)
	n.Admit(h.ID(), "")
	return n
}

// newSimulatedFake is newFake for a test in virtual time.
func newSimulatedFake(t testing.TB, net *sim.Network, handler func(network.Stream)) *node {
	t.Helper()
	n, h := newNodeOn(t, net.TestHost(t)), net.TestHost(t)
	h.SetStreamHandler(Protocol, handler)
	n.Admit(h.ID(), "")
	return n
}

func makeBlocks(n, size int) []blocks.Block {
	out := make([]blocks.Block, n)
	for i := range out {
		content := make([]byte, size)
		content[0], content[1] = byte(i), byte(i>>8)
		out[i] = merkledag.NewRawNode(content)
	}
	return out
}

func cidsOf(list []blocks.Block) []cid.Cid {
	out := make([]cid.Cid, len(list))
	for i, b := range list {
		out[i] = b.Cid()
	}
	return out
}

func (n *node) put(t testing.TB, list ...blocks.Block) {
	t.Helper()
	testkit.Must(t, n.store.PutMany(t.Context(), list))
}

// get fetches one block. It fails the test after the longest allowed wait.
func (n *node) get(t testing.TB, c cid.Cid) (blocks.Block, time.Duration, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	began := time.Now()
	block, err := n.GetBlock(ctx, c)
	return block, time.Since(began), err
}

// hang reads requests and never replies.
func hang(s network.Stream) { _, _ = io.Copy(io.Discard, s) }
