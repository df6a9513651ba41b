package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// idleTime is how long the cost of an idle cluster is measured.
const idleTime = 10 * time.Second

// twoCopies is a cluster that keeps two copies of each pin.
type twoCopies struct {
	*itest.Cluster
	side *side
	api  *client.Client
}

func startTwoCopies(b *testing.B, peers int) twoCopies {
	b.Helper()
	c := twoCopies{Cluster: itest.Start(b, "--peers", strconv.Itoa(peers)),
		side: &side{name: "underlay", client: newClient()}}
	for _, p := range c.Peers {
		c.side.hosts = append(c.side.hosts, hostOf(p))
	}
	var err error
	c.api, err = client.New(client.Options{URL: c.Peers[0].API})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(c.api.Close)
	c.setCopies(b, 2)
	return c
}

// setCopies sets the default number of copies. It turns balancing off, which would add to the
// costs.
func (c twoCopies) setCopies(b *testing.B, n int) {
	b.Helper()
	itest.Eventually(b, time.Minute, func() error {
		_, err := c.api.ChangeReplication(b.Context(),
			api.ReplicationChange{Copies: &api.CopyRange{Min: n, Max: n}, Balance: new(false)})
		return err
	})
}

// BenchmarkGrow prints what requests and idle peers cost in clusters of several sizes.
func BenchmarkGrow(b *testing.B) {
	rounds := intSetting(b, "BENCH_ROUNDS", 3)
	sizes := []int{3, 6, 12}
	var order []string
	figures := make(map[string]map[int][]float64)
	for _, peers := range sizes {
		b.Run(fmt.Sprint(peers, " peers"), func(b *testing.B) {
			c := startTwoCopies(b, peers)
			note := func(what string, value float64) {
				if figures[what] == nil {
					figures[what] = make(map[int][]float64)
					order = append(order, what)
				}
				figures[what][peers] = append(figures[what][peers], value)
			}
			c.measureIdle(b, note)
			for range rounds {
				c.measureRequests(b, note)
			}
		})
	}
	fmt.Println("| two copies | 3 peers | 6 peers | 12 peers |\n|---|---|---|---|")
	for _, what := range order {
		fmt.Print("| ", what, " |")
		for _, peers := range sizes {
			fmt.Printf(" %.1f |", testkit.Median(figures[what][peers]))
		}
		fmt.Println()
	}
}

func (c twoCopies) measureIdle(b *testing.B, note func(string, float64)) {
	pids := c.side.pids()
	syncs.Sleep(b.Context(), idleTime/2) // the start is over then
	before := cpuTime(b, pids)
	syncs.Sleep(b.Context(), idleTime)
	used := cpuTime(b, pids) - before
	note("idle: % of a core for each peer", 100*used.Seconds()/idleTime.Seconds()/float64(len(pids)))
	note("idle: MiB for each peer (PSS)", memory(b, pids)/float64(len(pids)))
}

func (c twoCopies) measureRequests(b *testing.B, note func(string, float64)) {
	added := make(chan string, 2000)
	add := func(host int, _ string) error {
		cid, err := c.Peers[host].Add(testkit.RandomBytes(4<<10), "cid-version=1")
		added <- cid
		return err
	}
	alone := load(b, c.side, 1, make([]string, 200), add)
	note("add of 4 KiB, 1 client: p50 ms", quantile(alone.latencies, 0.5))
	before := cpuTime(b, c.side.pids())
	const adds = 1000
	many := load(b, c.side, 16, make([]string, adds), add)
	note("add of 4 KiB, 16 clients: per s", perSecond(adds, many.took))
	note("its CPU ms, all peers", milliseconds(cpuTime(b, c.side.pids())-before)/adds)

	cids := make([]string, 300)
	for i := range cids {
		cids[i] = <-added
	}
	reads := load(b, c.side, 1, cids, func(host int, cid string) error {
		_, err := c.Peers[(host+1)%len(c.Peers)].Fetch("/ipfs/" + cid)
		return err
	})
	note("first read through any gateway: p50 ms", quantile(reads.latencies, 0.5))
	states := load(b, c.side, 1, cids, func(host int, cid string) error {
		_, err := c.Peers[host].Status(cid)
		return err
	})
	note("status of one pin: p50 ms", quantile(states.latencies, 0.5))
}

// BenchmarkDrain compares a drain with a plain copy, in which one peer fetches a folder of such
// files from another.
func BenchmarkDrain(b *testing.B) {
	rounds := intSetting(b, "BENCH_ROUNDS", 3)
	rows := []string{"| files | plain copy, MiB/s | drain, MiB/s | ratio | spread |",
		"|---|---|---|---|---|"}
	for _, shape := range []struct{ files, kib int }{{192, 4096}, {3000, 64}} {
		var copies, drains, ratios []float64
		for range rounds {
			b.Run(fmt.Sprint(shape.kib, " KiB"), func(b *testing.B) {
				c := startTwoCopies(b, 3)
				plain := c.plainCopy(b, shape.files*2/3, shape.kib<<10)
				drain := c.drain(b, shape.files, shape.kib<<10)
				copies = append(copies, plain)
				drains = append(drains, drain)
				ratios = append(ratios, drain/plain)
			})
		}
		rows = append(rows, fmt.Sprintf("| %d of %d KiB | %.0f | %.0f | %.2f | %.2f..%.2f |", shape.files,
			shape.kib, testkit.Median(copies), testkit.Median(drains), testkit.Median(ratios),
			slices.Min(ratios), slices.Max(ratios)))
	}
	fmt.Println(strings.Join(rows, "\n"))
}

// plainCopy returns the MiB per second at which a folder gets a second holder.
func (c twoCopies) plainCopy(b *testing.B, files, size int) float64 {
	tree := make(map[string][]byte)
	for i := range files {
		tree[strconv.Itoa(i)] = testkit.RandomBytes(size)
	}
	c.setCopies(b, 1)
	defer c.setCopies(b, 2)
	p := c.Peers[0]
	root, err := p.AddTree(tree)
	if err != nil {
		b.Fatal(err)
	}
	pin, err := p.Allocation(root)
	if err != nil {
		b.Fatal(err)
	}
	target := c.Peers[1] // it has no blocks, unlike the peer that has received them
	if pin.Allocations[0].String() == target.ID {
		target = c.Peers[2]
	}
	began := time.Now()
	_, err = p.Do(http.MethodPost, fmt.Sprintf("/pins/%s?replication=2&user-allocations=%s,%s", root,
		pin.Allocations[0], target.ID))
	if err != nil {
		b.Fatal(err)
	}
	closely(b, func() error { return p.PinnedOn(root, 2) })
	took := time.Since(began)
	if _, err := p.Do(http.MethodDelete, "/pins/"+root); err != nil {
		b.Fatal(err)
	}
	return float64(files*size) / (1 << 20) / took.Seconds()
}

// drain returns the MiB per second at which a peer gives up its files, from the request until no
// pin lists it.
func (c twoCopies) drain(b *testing.B, files, size int) float64 {
	load(b, c.side, 4, make([]string, files), func(host int, _ string) error {
		_, err := c.Peers[host].Add(testkit.RandomBytes(size), "cid-version=1")
		return err
	})
	leaving := c.Peers[2]
	moving := c.listing(b, leaving)
	began := time.Now()
	if err := c.api.Drain(b.Context(), leaving.ID); err != nil {
		b.Fatal(err)
	}
	// Reading all pins at each check would take much of the processors from the drain.
	for left := moving; len(left) > 0; left = c.listing(b, leaving) {
		closely(b, func() error {
			pin, err := c.Peers[0].Allocation(left[len(left)-1])
			if err == nil && slices.Contains(clusterapi.PeersToStrings(pin.Allocations), leaving.ID) {
				return fmt.Errorf("%s still lists the peer", pin.Cid)
			}
			return err
		})
	}
	took := time.Since(began)
	return float64(len(moving)*size) / (1 << 20) / took.Seconds()
}

// listing returns the CIDs of the pins that list a peer.
func (c twoCopies) listing(b *testing.B, holder *itest.Peer) (cids []string) {
	all, err := c.Peers[0].Do(http.MethodGet, "/allocations")
	if err != nil {
		b.Fatal(err)
	}
	for line := range strings.Lines(string(all)) {
		if !strings.Contains(line, holder.ID) {
			continue
		}
		var pin struct{ Cid string }
		if err := json.Unmarshal([]byte(line), &pin); err != nil {
			b.Fatal(err)
		}
		cids = append(cids, pin.Cid)
	}
	return cids
}

// closely is itest.Eventually with short pauses, for a wait whose duration is measured.
func closely(b *testing.B, done func() error) {
	b.Helper()
	for began := time.Now(); syncs.Sleep(b.Context(), 50*time.Millisecond); {
		err := done()
		if err == nil {
			return
		}
		if time.Since(began) > 5*time.Minute {
			b.Fatal(err)
		}
	}
}
