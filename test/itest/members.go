package itest

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

// StorageMax is the storage.max of peers that need space. With the daemon's default a test would
// fail on a machine whose disk is more than 90% full.
const StorageMax = "99%"

// newCluster makes a cluster without peers. The test adds them with prepare and starts them with
// Restart.
func newCluster(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Dir: t.TempDir(), acked: make(map[string]bool)}
	secret := []byte(strings.Repeat("5e", 32))
	testkit.WriteFile(t, filepath.Join(c.Dir, "secret"), secret)
	return c
}

// prepare adds a peer that has never run. Its setting cluster.peers names the peers with the given
// indexes.
func (c *Cluster) prepare(name string, contacts ...int) *Peer {
	c.t.Helper()
	secret := testkit.ReadFile(c.t, filepath.Join(c.Dir, "secret"))
	var addrs []string
	for _, n := range contacts {
		addrs = append(addrs, c.clusterAddr(n))
	}
	base := portsFor(c.t, 1)
	p := &Peer{Name: name, dir: filepath.Join(c.Dir, name), http: newClient(),
		Gateway: localURL(base + 80), API: localURL(base + 95), REST: localURL(base + 94),
		PSA: localURL(base + 97)}
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		c.t.Fatal(err)
	}
	settings := fmt.Sprintf(`name: %s
data_dir: %s
public_network: false
storage: {max: %s}
gateway: {listen: "127.0.0.1:%d"}
api: {listen: "127.0.0.1:%d", rest_listen: "127.0.0.1:%d"}
psa: {listen: "127.0.0.1:%d"}
cluster: {listen: "127.0.0.1:%d", secret: %s, peers: [%s]}
ipfs: {Addresses: {Swarm: ["/ip4/127.0.0.1/tcp/%d"]}}
`, name, filepath.Join(p.dir, "data"), StorageMax, base+80, base+95, base+94, base+97, base+96,
		secret, strings.Join(addrs, ", "), base+1)
	for file, content := range map[string]string{"underlay.yaml": settings, "underlay.log": ""} {
		testkit.WriteFile(c.t, filepath.Join(p.dir, file), content)
	}
	c.Peers = append(c.Peers, p)
	return p
}

// prepareThree adds the three first members of a new cluster.
func (c *Cluster) prepareThree() []*Peer {
	c.t.Helper()
	var addrs []string
	for i := range 3 {
		c.prepare(fmt.Sprint("peer", i+1))
		addrs = append(addrs, c.clusterAddr(i))
	}
	for _, p := range c.Peers {
		changeSettings(c.t, p, func(settings map[string]any) { set(settings, "cluster", "peers", addrs) })
	}
	return c.Peers
}

// changeSettings changes the settings file of a peer, which has a map for each section.
func changeSettings(t testing.TB, p *Peer, change func(settings map[string]any)) {
	t.Helper()
	file := filepath.Join(p.dir, "underlay.yaml")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	settings := make(map[string]any)
	if err := yaml.Unmarshal(raw, &settings); err != nil {
		t.Fatal(err)
	}
	change(settings)
	if raw, err = yaml.Marshal(settings); err == nil {
		err = os.WriteFile(file, raw, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// set changes a setting. A top-level setting has no section.
func set(settings map[string]any, section, name string, value any) {
	if section != "" {
		inner, _ := settings[section].(map[string]any)
		if inner == nil {
			inner = make(map[string]any)
			settings[section] = inner
		}
		settings = inner
	}
	settings[name] = value
}

// clusterAddr returns the address of the n-th peer in the private network.
func (c *Cluster) clusterAddr(n int) string {
	c.t.Helper()
	host, port, err := net.SplitHostPort(strings.TrimPrefix(c.Peers[n].API, "http://"))
	if err != nil {
		c.t.Fatal(err)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		c.t.Fatal(err)
	}
	return net.JoinHostPort(host, strconv.Itoa(number+1)) // see arePortsFree
}

// running returns the running peers.
func (c *Cluster) running() []*Peer { return c.Others(nil) }

// Others returns the running peers apart from p.
func (c *Cluster) Others(p *Peer) []*Peer {
	var others []*Peer
	for _, q := range c.Peers {
		if q != p && q.running {
			others = append(others, q)
		}
	}
	return others
}

// consensusStatus is the response of GET /health/consensus.
type consensusStatus struct {
	ID      string
	Leader  string
	Voter   bool
	Caution string
	Waiting map[string]string // why members have no vote, by ID
}

func (p *Peer) consensus() (s consensusStatus, err error) {
	err = p.get("/health/consensus", &s)
	return s, err
}

// Leader waits until a running peer is the leader, and returns it.
func (c *Cluster) Leader() (leader *Peer) {
	c.t.Helper()
	Eventually(c.t, 20*time.Second, func() error {
		for _, p := range c.running() {
			s, err := p.consensus()
			if err != nil {
				return err
			}
			for _, q := range c.running() {
				if q.ID == s.Leader {
					leader = q
					return nil
				}
			}
		}
		return fmt.Errorf("no peer is the leader")
	})
	return leader
}

// awaitNoLeader waits until a peer that has lost the others knows no leader any more.
func awaitNoLeader(t testing.TB, p *Peer) {
	t.Helper()
	Eventually(t, 30*time.Second, func() error {
		s, err := p.consensus()
		if err == nil && s.Leader != "" {
			err = fmt.Errorf("%s still follows the leader %s", p.Name, s.Leader)
		}
		return err
	})
}

// reaches returns nil if the cluster has n members and the peer reaches all of them. n includes the
// peer.
func (p *Peer) reaches(n int) error {
	body, err := p.Do(http.MethodGet, "/peers")
	if err != nil {
		return err
	}
	members := 0
	for line := range strings.Lines(string(body)) {
		var id struct{ ID, Error string }
		if err := json.Unmarshal([]byte(line), &id); err != nil {
			return fmt.Errorf("decode members on %s: %w", p.Name, err)
		}
		if id.Error != "" {
			return fmt.Errorf("%s does not reach %s: %s", p.Name, id.ID, id.Error)
		}
		members++
	}
	if members != n {
		return fmt.Errorf("%s has %d members, want %d:\n%s", p.Name, members, n, body)
	}
	return nil
}

// Follower waits until there is a leader, and returns another running peer.
func (c *Cluster) Follower() *Peer {
	c.t.Helper()
	return c.Others(c.Leader())[0]
}
