package stock

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// contender is a product in the imitation of the public network.
type contender struct {
	entry    *machine              // has its kubo RPC API
	machines []*machine            // all
	programs map[*machine]*Process // further programs, beside the nodes
}

// BenchmarkPublicNetwork measures the delay and the cost of announcements.
// Each product gets a new network.
func BenchmarkPublicNetwork(b *testing.B) {
	for _, product := range []struct {
		name  string
		start func(*imitation) contender
	}{{"underlay", startOurs}, {"kubo", startKubo}, {"cluster", startStockCluster}} {
		b.Run(product.name, func(b *testing.B) {
			n := imitate(b)
			if n == nil {
				return
			}
			n.startDHT(6)
			stranger, c := n.stranger(), product.start(n)
			for _, m := range c.machines {
				m.awaitNodes(len(n.servers))
			}
			c.measureDelays(stranger, "")
			c.measureCost("pins", func() []string {
				return c.addPins(testkit.EnvInt(b, "BENCH_PINS", 20_000))
			})
			c.measureCost("folder", func() []string {
				return c.entry.add("", newFolder(testkit.EnvInt(b, "BENCH_FILES", 50_000)))
			})
			if len(c.machines) == 5 {
				for _, m := range c.machines[3:] {
					m.run.Kill()
					if p := c.programs[m]; p != nil {
						p.Kill()
					}
				}
				c.entry.await(func() error { // an election is not measured
					_, err := c.entry.request(http.MethodPost, "/api/v0/add", newFile())
					return err
				})
				c.measureDelays(stranger, ", two peers dead")
			}
		})
	}
}

func startOurs(im *imitation) contender {
	peers := im.cluster(5)
	return contender{entry: peers[0], machines: peers}
}

func startKubo(im *imitation) contender {
	m := im.kubo(nil)
	return contender{entry: m, machines: []*machine{m}}
}

// startStockCluster starts five hosts with kubo and IPFS Cluster. The entry is a proxy.
func startStockCluster(im *imitation) contender {
	c := contender{programs: make(map[*machine]*Process)}
	service, secret := itest.ClusterService(im.t), "CLUSTER_SECRET="+strings.Repeat("cd", 32)
	env := func(m *machine) []string {
		return []string{"IPFS_CLUSTER_PATH=" + m.dir + ".cluster", secret, "CLUSTER_MDNSINTERVAL=0"}
	}
	var peers []string
	for range 5 {
		m := im.kubo(nil)
		run(im.t, env(m), service, "init", "--consensus", "raft")
		peers, c.machines = append(peers, m.clusterAddress()), append(c.machines, m)
	}
	for _, m := range c.machines {
		run(im.t, env(m), service, "init", "--force", "--consensus", "raft",
			"--peers", strings.Join(peers, ","))
		m.id()
	}
	for _, m := range c.machines {
		c.programs[m] = m.spawn(".cluster.log", env(m), service, "daemon")
		im.t.Cleanup(c.programs[m].Kill)
	}
	proxy := *c.machines[0]
	proxy.api, c.entry = "http://127.0.0.1:9095", &proxy
	c.entry.await(func() error {
		_, err := c.entry.request(http.MethodPost, "/api/v0/add", newFile())
		return err
	})
	return c
}

// clusterAddress returns the address of the machine's stock cluster peer.
func (m *machine) clusterAddress() string {
	identity := testkit.ReadFile(m.t, filepath.Join(m.dir+".cluster", "identity.json"))
	return "/ip4/" + m.ip + "/tcp/9096/p2p/" + fields(identity, "id")[0]
}

// measureDelays prints the median times from the start of a write until a stranger has its result.
func (c contender) measureDelays(stranger *machine, when string) {
	times := make(map[string][]time.Duration)
	for range testkit.EnvInt(c.entry.t, "BENCH_ROUNDS", 5) {
		for row, write := range map[string]func(){
			"new root":   func() { stranger.fetches(c.entry.add("", newFolder(3))[3]) },
			"inner file": func() { stranger.fetches(c.entry.add("", newFolder(3))[0]) },
			"new version": func() {
				root := c.entry.add("", newFolder(3))[3]
				name := c.entry.post("/api/v0/name/publish?arg=/ipfs/"+root, nil, "Name")[0]
				stranger.servers[2].resolves(name, root)
				stranger.fetches(root)
			},
		} {
			began := time.Now()
			write()
			times[row] = append(times[row], time.Since(began))
		}
	}
	for row, all := range times {
		slices.Sort(all)
		fmt.Printf("%s: %s%s: %.2f s\n", c.entry.t.Name(), row, when, all[len(all)/2].Seconds())
	}
}

func (c contender) addPins(n int) []string {
	cids := make([]string, n)
	var adding errgroup.Group
	adding.SetLimit(16)
	for i := range cids {
		adding.Go(func() error {
			answer, err := c.entry.request(http.MethodPost, "/api/v0/add?cid-version=1",
				map[string]string{"file": rand.Text()})
			if err == nil {
				cids[i] = fields(answer, "Hash")[0]
			}
			return err
		})
	}
	testkit.Must(c.entry.t, adding.Wait())
	return cids
}

// measureCost prints the cost of storing content, until a sample of it is announced.
func (c contender) measureCost(row string, store func() []string) {
	n := c.entry.imitation
	began, own, network := time.Now(), c.processorTime(), contender{machines: n.servers}
	others, sent := network.processorTime(), network.bytesReceived()
	cids := store()
	stored := time.Since(began)
	for i := len(cids) - 1; i >= 0; i -= max(1, len(cids)/50) {
		itest.Eventually(n.t, 20*time.Minute, func() error {
			if len(n.providers(cids[i])) == 0 {
				return fmt.Errorf("%s is not announced", cids[i])
			}
			return nil
		})
	}
	found := time.Since(began)
	// Further announcers may still be at work.
	for before := 0; network.bytesReceived()-before > 100_000; time.Sleep(5 * time.Second) {
		before = network.bytesReceived()
	}
	fmt.Printf("%s: %s: stored in %.0f s, announced after %.0f s; processor: %.0f s own, "+
		"%.0f s of the DHT; %d MB to the DHT\n", n.t.Name(), row, stored.Seconds(), found.Seconds(),
		c.processorTime()-own, network.processorTime()-others, (network.bytesReceived()-sent)/1e6)
}

// processorTime returns the seconds that all programs have used.
func (c contender) processorTime() (seconds float64) {
	for _, m := range c.machines {
		for _, p := range []*Process{m.run, c.programs[m]} {
			if p == nil {
				continue
			}
			stat := testkit.ReadFile(m.t, fmt.Sprintf("/proc/%d/stat", p.PID()))
			for _, field := range strings.Fields(string(stat))[13:15] { // user and system, in 1/100 s
				ticks, _ := strconv.Atoi(field)
				seconds += float64(ticks) / 100
			}
		}
	}
	return seconds
}

// bytesReceived returns the incoming traffic of all machines.
func (c contender) bytesReceived() (total int) {
	for _, m := range c.machines {
		devices := testkit.ReadFile(m.t, fmt.Sprintf("/proc/%d/net/dev", m.run.PID()))
		_, counts, _ := strings.Cut(string(devices), "eth0:")
		received, _ := strconv.Atoi(strings.Fields(counts)[0])
		total += received
	}
	return total
}
