package itest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
	"github.com/underlay/underlay/test/testkit/relaytest"
)

// distantNode is an outside node with a round trip of 50 ms, which counts its sent content.
type distantNode struct {
	node             *core.IpfsNode
	address, gateway string
	byGateway        atomic.Uint64
	leaves           uint64
}

func newDistantNode(t *testing.T) *distantNode {
	d := &distantNode{node: ipfstest.New(t)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _ := cid.Decode(path.Base(r.URL.Path)) // an undefined CID is not found
		block, err := d.node.Blockstore.Get(r.Context(), c)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		d.byGateway.Add(uint64(len(block.RawData())))
		w.Header().Set("Content-Type", "application/vnd.ipld.raw")
		_, _ = w.Write(block.RawData())
	}))
	t.Cleanup(server.Close)
	relay := new(relaytest.Relay)
	relay.SetRoundTrip(50 * time.Millisecond)
	d.gateway = "http://" + relay.Forward(t, server.Listener.Addr().String())
	swarm := relay.Forward(t, "127.0.0.1:"+path.Base(d.node.PeerHost.Addrs()[0].String()))
	d.address = Multiaddr("http://"+swarm) + "/p2p/" + d.node.Identity.String()
	return d
}

func (d *distantNode) connect(c *Cluster, peers ...*Peer) {
	for _, p := range peers {
		c.must(p.NodeRPC("swarm/connect", d.address))
	}
}

func (d *distantNode) sent(t *testing.T) uint64 {
	stat, err := d.node.Bitswap.Stat()
	testkit.Must(t, err)
	return stat.DataSent + d.byGateway.Load()
}

// add stores new DAGs, and returns their roots and their total size.
func (d *distantNode) add(t *testing.T, dags, leaves int) (roots []string, size uint64) {
	for range dags {
		var nodes []ipld.Node
		for range leaves {
			d.leaves++
			nodes = append(nodes, merkledag.NewRawNode(testkit.Noise(d.leaves, 4096)))
		}
		root, err := parent(nodes)
		testkit.Must(t, err)
		testkit.Must(t, d.node.DAG.AddMany(t.Context(), append(nodes, root)))
		roots = append(roots, root.Cid().String())
		size += uint64(len(root.RawData()) + leaves*4096)
	}
	return roots, size
}

// pinWay is a way to pin content that only an outside node has.
type pinWay struct {
	name                 string
	dags, leaves, copies int
	pin                  func(c *Cluster, roots []string)
}

func postPin(query string) func(*Cluster, []string) {
	return func(c *Cluster, roots []string) { c.must(c.Peers[0].post("/pins/"+roots[0]+query, "")) }
}

func postPins(c *Cluster, roots []string) {
	c.must(c.Peers[0].post("/pins", `{"cid":"`+strings.Join(roots, "\"}\n{\"cid\":\"")+`"}`))
}

// pin pins new content, and returns how many times the node has sent it. No peer that replies may
// report a failure meanwhile.
func (d *distantNode) pin(t *testing.T, c *Cluster, way pinWay) (times float64) {
	roots, size := d.add(t, way.dags, way.leaves)
	before, began := d.sent(t), time.Now()
	way.pin(c, roots)
	for _, root := range roots {
		Eventually(t, time.Minute, func() error {
			status, err := c.Peers[0].Do(http.MethodGet, "/pins/"+root)
			if err != nil {
				return err
			}
			if strings.Contains(string(status), `"pin_error"`) {
				t.Fatalf("%s: %s", way.name, status)
			}
			if strings.Count(string(status), `"pinned"`) < way.copies {
				return fmt.Errorf("%s: too few copies: %s", way.name, status)
			}
			return nil
		})
	}
	times = float64(d.sent(t)-before) / float64(size)
	t.Logf("%s: sent %.2f times in %s", way.name, times, time.Since(began))
	return times
}

// expectSentOnce retries with new content, because holders on an overloaded machine seem stalled,
// and are then skipped for half a minute. Each holder may download the root.
func (d *distantNode) expectSentOnce(t *testing.T, c *Cluster, way pinWay) {
	Eventually(t, 2*time.Minute, func() error {
		if times := d.pin(t, c, way); times > 1.1 {
			return fmt.Errorf("%s: the outside node sends the content %.2f times", way.name, times)
		}
		return nil
	})
}

// An outside node sends the content of a pin once, however it is pinned.
func TestHoldersDownloadOnce(t *testing.T) {
	t.Parallel()
	node, gateway := newDistantNode(t), newDistantNode(t)
	gateway.leaves = 1 << 32
	peers, leaves := testkit.Scaled(3, 5), testkit.Scaled(24, 3000)
	c := Start(t, "--peers", fmt.Sprint(peers), "--config", settingsFile(t,
		"api: {dial_networks: [127.0.0.0/8]}\nfetch: {gateways: ['"+gateway.gateway+"']}\n"))
	gateway.expectSentOnce(t, c, pinWay{"from a gateway", 1, leaves, 3, postPin("")})
	node.connect(c, c.Peers...)
	for _, way := range []pinWay{
		{"on every peer", 1, leaves, peers, postPin("?replication=-1")},
		{"two copies", 1, leaves, 2, postPin("?replication=2")},
		{"many pins", leaves / 3, 1, 3, postPins},
		{"pinning service", 1, leaves, 3, func(c *Cluster, roots []string) {
			c.must(c.Peers[0].RequestPin(roots[0], "outside"))
		}},
		{"pin/add", 1, leaves, 3, func(c *Cluster, roots []string) {
			c.must(c.Peers[0].RPC("pin/add", roots[0]))
		}},
	} {
		node.expectSentOnce(t, c, way)
	}
}

// Bitswap asks a node with a public address only for the blocks that are wanted when it connects,
// until it has supplied one. Each holder must get that far, or the pin would depend on one of them.
func TestEachHolderReachesAPublicOrigin(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("runs in make fault")
	}
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "api: {dial_networks: [127.0.0.0/8]}\n"+
		"ipfs: {Internal: {Bitswap: {BroadcastControl: {LocalPeers: true, PeeredPeers: true}}}}\n"))
	for round := range uint64(3) { // the later ones find a used session of bitswap
		d := newDistantNode(t)
		d.leaves = round << 32
		d.pin(t, c, pinWay{"by its origin", 1, 300, 3, postPin("?origins=" + d.address)})
		served := 0
		for _, node := range d.node.PeerHost.Network().Peers() {
			if d.node.Bitswap.LedgerForPeer(node).Sent > 0 {
				served++
			}
		}
		if served != len(c.Peers) {
			t.Errorf("round %d: the origin has served %d holders", round, served)
		}
	}
}

// The other holders get a pin although one of them cannot download its part.
func TestDownloadsBesideAFaultyHolder(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("runs in make fault; package downloads simulates these faults")
	}
	t.Parallel()
	d := newDistantNode(t)
	c := StartRelease(t, releases.Previous, "--config",
		settingsFile(t, "api: {dial_networks: [127.0.0.0/8]}\n"))
	restart := func(peers ...*Peer) { // a new process skips no holder, and has no outside connection
		for _, p := range peers {
			c.Stop(p)
			p.program = ""
			c.RestartReady(p)
		}
	}
	both := func(name string) {
		d.pin(t, c, pinWay{name, 1, 3000, 3, postPin("")})
		d.pin(t, c, pinWay{name + ", many pins", 1000, 1, 3, postPins})
	}
	restart(c.Peers[:2]...)
	d.connect(c, c.Peers...)
	both("the previous release")

	restart(c.Peers...)
	d.connect(c, c.Peers[2])
	both("only one is connected")

	for name, fault := range map[string]func(*Peer){"frozen": c.Pause, "dead": c.Kill} {
		restart(c.Peers...)
		d.connect(c, c.Peers...)
		d.pin(t, c, pinWay{name, 1, 3000, 2, func(c *Cluster, roots []string) {
			before := d.sent(t)
			postPin("")(c, roots)
			testkit.Eventually(t, time.Minute, "leaves arrive",
				func() bool { return d.sent(t) > before+1<<20 })
			fault(c.Peers[2])
		}})
		if c.Peers[2].paused {
			c.Resume(c.Peers[2])
		} else {
			c.RestartReady(c.Peers[2])
		}
	}
}
