package restdiff

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

// size is the number of peers of each cluster. With three, a pin can have fewer holders than peers,
// and one peer can be removed.
const size = 3

// target is a cluster with the REST API. All requests go to its first peer.
type target struct {
	name    string
	rest    string   // URL of the first peer's REST API
	all     []string // URLs of all peers
	http    *http.Client
	own     []string    // pairs of a value that only this target has, and a name for it
	given   variables   // the variables with which every case begins
	removed func(n int) // stops the removed peer n, unless it stops by itself
}

func newTarget(name string) *target {
	return &target{
		name: name, given: make(variables), removed: func(int) {},
		http: &http.Client{
			Transport:     &http.Transport{DisableCompression: true},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// addPeer adds a peer with its own values. Cases can use the ID of the first as $id1.
func (tg *target) addPeer(t *testing.T, name, id, rest, repo string) {
	t.Helper()
	raw := testkit.ReadFile(t, filepath.Join(repo, "config"))
	var conf struct{ Identity struct{ PeerID string } }
	if err := json.Unmarshal(raw, &conf); err != nil {
		t.Fatal(err)
	}
	tg.all = append(tg.all, rest)
	tg.rest = tg.all[0]
	n := len(tg.all)
	tg.given[fmt.Sprintf("id%d", n)] = id
	tg.own = append(tg.own, name, fmt.Sprintf("<name %d>", n),
		conf.Identity.PeerID, fmt.Sprintf("<node %d>", n),
		strings.TrimPrefix(rest, "http://"), fmt.Sprintf("<address %d>", n))
}

// everySite lets the pages of any site read answers, as the stock API does by default.
const everySite = `ipfs: {API: {HTTPHeaders: {Access-Control-Allow-Origin: ["*"], Access-Control-Allow-Credentials: ["true"]}}}`

// startTargets starts both clusters. It waits until all nodes are connected and every peer has the
// metrics of all others, without which it cannot place pins.
func startTargets(t *testing.T) (model, ours *target) {
	t.Helper()
	peers := stock.New(t, size)
	for _, h := range peers.Hosts { // the leader must stay the same, even on a busy machine
		h.Env = []string{"CLUSTER_RAFT_HEARTBEATTIMEOUT=3s", "CLUSTER_RAFT_ELECTIONTIMEOUT=3s",
			"CLUSTER_RAFT_LEADERLEASETIMEOUT=3s", "CLUSTER_RAFT_WAITFORLEADERTIMEOUT=1m"}
	}
	for _, h := range peers.Hosts {
		h.InitKubo()
	}
	peers.InitPeers()
	for _, h := range peers.Hosts {
		h.StartKubo()
	}
	for _, h := range peers.Hosts {
		h.StartCluster()
	}
	conf := testkit.TempFile(t, "underlay.yaml", everySite)
	ours = oursTarget(t, itest.Start(t, "--peers", fmt.Sprint(size), "--config", conf))
	model = stockTarget(t, peers)
	for _, tg := range []*target{model, ours} {
		for _, url := range tg.all {
			itest.Eventually(t, 2*time.Minute, func() error { return tg.complete(url) })
		}
		itest.Eventually(t, 2*time.Minute, tg.linked)
	}
	return model, ours
}

// stockTarget returns the stock cluster with its leader as first peer. The other peers do not show
// a change right after they have acknowledged it.
func stockTarget(t *testing.T, c *stock.Cluster) *target {
	t.Helper()
	var leader int
	itest.Eventually(t, 2*time.Minute, func() (err error) {
		leader, err = c.Leader()
		return err
	})
	c.Hosts[0], c.Hosts[leader] = c.Hosts[leader], c.Hosts[0]
	tg := newTarget("stock")
	for _, h := range c.Hosts {
		tg.addPeer(t, filepath.Base(h.Dir), h.ID, h.REST(), h.Repo())
	}
	return tg
}

// oursTarget returns the target for our cluster.
func oursTarget(t *testing.T, c *itest.Cluster) *target {
	t.Helper()
	tg := newTarget("ours")
	tg.removed = func(n int) { c.StopRemoved(c.Peers[n-1]) }
	for _, p := range c.Peers {
		tg.addPeer(t, p.Name, p.ID, p.REST, filepath.Join(c.Dir, p.Name, "data", "ipfs"))
	}
	return tg
}

// complete returns nil if the peer at url has the metrics of all peers.
func (tg *target) complete(url string) error {
	for _, name := range []string{"ping", "freespace", "pinqueue", "tag:group"} {
		resp, err := tg.http.Get(url + "/monitor/metrics/" + name)
		if err != nil {
			return err
		}
		var metrics []struct{}
		err = json.NewDecoder(resp.Body).Decode(&metrics)
		resp.Body.Close()
		if err != nil || len(metrics) < size {
			return fmt.Errorf("%s: got the metric %s of %d peers, want %d: %w", tg.name, name, len(metrics),
				size, err)
		}
	}
	return nil
}

// linked returns nil if all IPFS nodes of the cluster are connected to each other. Stock peers
// connect theirs some seconds after the start.
func (tg *target) linked() error {
	resp, err := tg.http.Get(tg.rest + "/health/graph")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var graph struct {
		Links map[string][]string `json:"ipfs_links"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&graph); err != nil {
		return err
	}
	links := 0
	for _, others := range graph.Links {
		slices.Sort(others)
		links += len(slices.Compact(others))
	}
	if want := size * (size - 1); links != want {
		return fmt.Errorf("%s: got %d connections between nodes, want %d", tg.name, links, want)
	}
	return nil
}

// probe is an action that checks whether a removed peer has stopped.
type probe struct{ peer int }

func (p probe) uses() []string { return nil }

func (p probe) do(_ context.Context, t *target, _ variables) (apidiff.Response, error) {
	t.removed(p.peer)
	resp, err := t.http.Get(t.all[p.peer-1] + "/health")
	if err != nil {
		return apidiff.Response{apidiff.Body: "down"}, nil
	}
	resp.Body.Close()
	return apidiff.Response{apidiff.Body: "up"}, nil
}
