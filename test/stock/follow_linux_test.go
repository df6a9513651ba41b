package stock

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// archive is the content of an origin.
type archive struct {
	pins    int // of 4 KiB
	root    int // the size of a folder of 100 files
	changes int // pins and unpins that have left no pin
	batch   int // the changes in one commit of the stock cluster
}

// A follower starts a node at home, and returns the function that makes it copy the origin. That
// function returns another, which reports whether the copy is complete.
type follower func() (c contender, begin func() (done func() bool))

// BenchmarkMirror measures how soon a new volunteer holds everything, with a mirror and with
// ipfs-cluster-follow.
func BenchmarkMirror(b *testing.B) {
	for _, row := range []struct {
		name string
		archive
	}{
		{"start", archive{pins: 10, batch: 1}},
		{"pins", archive{pins: shrunk(b, 10_000), batch: 500}},
		{"root", archive{root: shrunk(b, gib), batch: 1}},
		{"fresh", archive{pins: shrunk(b, 1000), batch: 10}},
		{"history", archive{pins: shrunk(b, 1000), changes: shrunk(b, 50_000), batch: 10}},
	} {
		b.Run(row.name, func(b *testing.B) {
			b.Run("underlay", func(b *testing.B) { row.measure(b, row.onUnderlay) })
			b.Run("stock", func(b *testing.B) { row.measure(b, row.onStockCluster) })
		})
	}
}

// measure prints the times of some followers of one origin. Each is gone before the next starts.
func (a archive) measure(b *testing.B, start func(*imitation) (contender, follower)) {
	n := imitate(b)
	if n == nil {
		return
	}
	n.startDHT(5)
	origin, follow := start(n)
	limit := time.Duration(testkit.EnvInt(b, "BENCH_LIMIT", 300)) * time.Second
	for range testkit.EnvInt(b, "BENCH_ROUNDS", 3) {
		c, begin := follow()
		for before := -1.0; origin.processorTime()-before > 0.2; time.Sleep(time.Second) {
			before = origin.processorTime() // it may still be announcing
		}
		began, used := time.Now(), c.processorTime()
		for done := begin(); !done(); time.Sleep(50 * time.Millisecond) {
			if time.Since(began) > limit {
				fmt.Printf("%s: only %d pins after %s\n", b.Name(), len(c.entry.pins("recursive")), limit)
				return
			}
		}
		fmt.Printf("%s: %.1f s; processor: %.1f s; received: %.1f MB\n", b.Name(),
			time.Since(began).Seconds(), c.processorTime()-used, float64(c.bytesReceived())/1e6)
		if got, want := c.entry.pinnedBytes(), a.pins*4<<10+a.root; got < want {
			b.Fatalf("got %d pinned bytes, want at least %d", got, want)
		}
		for _, p := range c.programs {
			p.Kill()
		}
		c.entry.run.Stop()
		testkit.Must(b, os.RemoveAll(c.entry.dir))
	}
}

// fill stores the archive on a node, and returns its pins. They are spread over the history.
func (a archive) fill(m *machine, change func(op string, cids []string)) (pins []string) {
	if a.root > 0 {
		pins = []string{m.addLarge(a.root, 100)}
		change("pin", pins)
		return pins
	}
	const steps = 10
	for range steps {
		kept, passing := m.storeSmall(a.pins/steps, 4<<10), m.storeSmall(a.changes/2/steps, 64)
		change("pin", slices.Concat(kept, passing))
		change("unpin", passing)
		pins = append(pins, kept...)
	}
	return pins
}

func (a archive) onUnderlay(im *imitation) (contender, follower) {
	origin, source := im.origin(), ""
	a.fill(origin, func(op string, cids []string) {
		if len(cids) > 0 {
			origin.bulk(op, cids)
			source = origin.publishPins()
		}
	})
	return contender{machines: []*machine{origin}}, func() (contender, func() func() bool) {
		p := im.homeCluster(1)[0]
		return contender{entry: p, machines: []*machine{p}}, func() func() bool {
			p.startMirror(source, 4*gib)
			return func() bool { return p.mirror().State == api.MirrorComplete && p.settled() }
		}
	}
}

// onStockCluster starts a cluster of one peer with CRDT. Two settings favour its followers: it
// batches changes, and broadcasts its state each second instead of each minute.
func (a archive) onStockCluster(im *imitation) (contender, follower) {
	m := im.kuboOrigin()
	env := []string{"IPFS_CLUSTER_PATH=" + m.dir + ".cluster", "CLUSTER_MDNSINTERVAL=0"}
	run(im.t, env, itest.ClusterService(im.t), "init", "--consensus", "crdt")
	service := m.spawn(".cluster.log", append(env, "CLUSTER_CRDT_REBROADCASTINTERVAL=1s",
		"CLUSTER_CRDT_BATCHING_MAXBATCHAGE=1s",
		fmt.Sprint("CLUSTER_CRDT_BATCHING_MAXBATCHSIZE=", a.batch)),
		itest.ClusterService(im.t), "daemon")
	im.t.Cleanup(service.Kill)
	rest := *m
	rest.api = "http://127.0.0.1:9094"
	rest.shows("peername", "/id")
	pins := a.fill(m, rest.changeStockPins)
	im.awaitLong("the pins of the origin", m.holds(pins))
	template := im.serveFolder(m.dir+".cluster") + "/service.json"
	origin := contender{machines: []*machine{m}, programs: map[*machine]*Process{m: service}}
	return origin, func() (contender, func() func() bool) {
		var node *machine
		im.atHome(func() { node = im.kubo(nil) })
		node.awaitNodes(len(im.servers))
		c := contender{entry: node, machines: []*machine{node}, programs: map[*machine]*Process{}}
		return c, func() func() bool {
			c.programs[node] = node.spawn(".follow.log", []string{
				"IPFS_CLUSTER_PATH=" + node.dir + ".follow", "CLUSTER_PEERADDRESSES=" + m.clusterAddress(),
				"CLUSTER_CRDT_TRUSTEDPEERS=" + path.Base(m.clusterAddress()),
			}, itest.ClusterFollow(im.t), "a", "run", "--init", template)
			c.programs[node].StopAfter(im.t)
			holds := node.holds(pins)
			return func() bool { testkit.Must(im.t, c.programs[node].Check()); return holds() }
		}
	}
}

// changeStockPins is bulk for the REST API of a stock cluster.
func (m *machine) changeStockPins(op string, cids []string) {
	method := map[string]string{"pin": http.MethodPost, "unpin": http.MethodDelete}[op]
	var sending errgroup.Group
	sending.SetLimit(8)
	for _, c := range cids {
		sending.Go(func() error { _, err := m.request(method, "/pins/"+c, nil); return err })
	}
	testkit.Must(m.t, sending.Wait())
	for _, c := range cids[max(0, len(cids)-8):] { // it acknowledges a change before the commit
		if op == "pin" {
			m.shows(c, "/allocations/"+c)
		}
	}
}

// holds returns a function that reports whether a kubo has some pins. To spare the node, it lists
// the pins only when one that was missing has arrived.
func (m *machine) holds(cids []string) func() bool {
	missing := slices.Sorted(slices.Values(cids))
	return func() bool {
		if _, err := m.rpc("pin/ls?type=recursive&arg=" + missing[len(missing)/2]); err != nil {
			return false
		}
		held := m.pins("recursive")
		missing = slices.DeleteFunc(missing, func(c string) bool {
			_, found := slices.BinarySearch(held, c)
			return found
		})
		return len(missing) == 0
	}
}

// serveFolder returns the URL of a folder for all machines.
func (im *imitation) serveFolder(dir string) string {
	listener, err := net.Listen("tcp", services+":80")
	testkit.Must(im.t, err)
	server := &httptest.Server{Listener: listener,
		Config: &http.Server{Handler: http.FileServer(http.Dir(dir))}}
	server.Start()
	im.t.Cleanup(server.Close)
	return server.URL
}
