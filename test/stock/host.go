package stock

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// ports is the number of ports of a host.
const ports = 7

// Host has a kubo daemon and a cluster peer that uses it.
type Host struct {
	Dir           string // has the directories ipfs and cluster
	ID            string // of the cluster peer; set by Cluster.InitPeers
	Kubo, Cluster *Process
	Env           []string // further settings of the cluster peer, as NAME=value

	t      testing.TB
	secret string

	kuboAPI, kuboGateway, kuboSwarm        int
	rest, proxy, pinningService, peerSwarm int
}

// newHost returns a host that uses the first ports of the list. It creates and starts nothing.
func newHost(t testing.TB, dir, secret string, ports []int) *Host {
	return &Host{
		t: t, Dir: dir, secret: secret, kuboAPI: ports[0], kuboGateway: ports[1], kuboSwarm: ports[2],
		rest: ports[3], proxy: ports[4], peerSwarm: ports[5], pinningService: ports[6],
	}
}

// RPC returns the URL of kubo's RPC API.
func (h *Host) RPC() string { return localURL(h.kuboAPI) }

// Gateway returns the URL of kubo's gateway.
func (h *Host) Gateway() string { return localURL(h.kuboGateway) }

// REST returns the URL of the cluster's REST API.
func (h *Host) REST() string { return localURL(h.rest) }

// Proxy returns the URL of the RPC API that acts on the cluster.
func (h *Host) Proxy() string { return localURL(h.proxy) }

func localURL(port int) string  { return "http://127.0.0.1:" + strconv.Itoa(port) }
func localAddr(port int) string { return "/ip4/127.0.0.1/tcp/" + strconv.Itoa(port) }

// Repo returns the directory of kubo's repository.
func (h *Host) Repo() string { return filepath.Join(h.Dir, "ipfs") }

// Log returns the log file of the cluster peer.
func (h *Host) Log() string { return filepath.Join(h.Dir, "cluster.log") }

// IPFS runs a command of kubo's command line. An error fails the test.
func (h *Host) IPFS(args ...string) {
	h.t.Helper()
	run(h.t, h.kuboEnv(), itest.Kubo(h.t), args...)
}

// InitKubo creates a repository with default settings, except for the ports and the discovery of
// other nodes.
func (h *Host) InitKubo() {
	h.t.Helper()
	if err := os.MkdirAll(h.Dir, 0o700); err != nil {
		h.t.Fatal(err)
	}
	h.IPFS("init", "--profile=autoconf-off")
	file := filepath.Join(h.Repo(), "config")
	raw, err := os.ReadFile(file)
	if err != nil {
		h.t.Fatal(err)
	}
	var conf map[string]any
	if err := json.Unmarshal(raw, &conf); err != nil {
		h.t.Fatal(err)
	}
	addresses := conf["Addresses"].(map[string]any)
	addresses["API"] = localAddr(h.kuboAPI)
	addresses["Gateway"] = localAddr(h.kuboGateway)
	addresses["Swarm"] = []string{localAddr(h.kuboSwarm)}
	conf["Bootstrap"] = []string{}
	conf["Discovery"] = map[string]any{"MDNS": map[string]any{"Enabled": false}}
	conf["AutoTLS"] = map[string]any{"Enabled": false}
	conf["Swarm"].(map[string]any)["DisableNatPortMap"] = true
	if raw, err = json.Marshal(conf); err != nil {
		h.t.Fatal(err)
	}
	testkit.WriteFile(h.t, file, raw)
}

func (h *Host) kuboEnv() []string {
	return []string{"IPFS_PATH=" + h.Repo(), "IPFS_TELEMETRY=off"}
}

// clusterEnv sets addresses, turns off mDNS, and makes raft log its elections.
func (h *Host) clusterEnv() []string {
	return append([]string{
		"IPFS_CLUSTER_PATH=" + filepath.Join(h.Dir, "cluster"),
		"CLUSTER_PEERNAME=" + filepath.Base(h.Dir),
		"CLUSTER_SECRET=" + h.secret,
		"CLUSTER_MDNSINTERVAL=0",
		"IPFS_CLUSTER_LOG_LEVEL=raftlib:info",
		"CLUSTER_LISTENMULTIADDRESS=" + localAddr(h.peerSwarm),
		"CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS=" + localAddr(h.rest),
		"CLUSTER_IPFSPROXY_LISTENMULTIADDRESS=" + localAddr(h.proxy),
		"CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS=" + localAddr(h.pinningService),
		"CLUSTER_IPFSPROXY_NODEMULTIADDRESS=" + localAddr(h.kuboAPI),
		"CLUSTER_IPFSHTTP_NODEMULTIADDRESS=" + localAddr(h.kuboAPI),
	}, h.Env...)
}

// Service runs a command of ipfs-cluster-service. An error fails the test.
func (h *Host) Service(args ...string) {
	h.t.Helper()
	run(h.t, h.clusterEnv(), itest.ClusterService(h.t), args...)
}

// StartKubo starts kubo's daemon. It does not wait until the daemon listens.
func (h *Host) StartKubo() {
	h.t.Helper()
	h.Kubo = Start(h.t, filepath.Join(h.Dir, "kubo.log"), h.kuboEnv(), itest.Kubo(h.t), "daemon")
}

// AwaitKubo waits until kubo's API accepts connections.
func (h *Host) AwaitKubo() {
	h.t.Helper()
	itest.Eventually(h.t, time.Minute, func() error {
		if err := h.Kubo.Check(); err != nil {
			h.t.Fatal(err)
		}
		conn, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(h.kuboAPI)))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// StartCluster starts the cluster peer as soon as kubo listens. It does not wait until the peer is
// ready.
func (h *Host) StartCluster() {
	h.t.Helper()
	h.AwaitKubo() // without kubo, a cluster peer waits long before its next attempt
	h.Cluster = Start(h.t, h.Log(), h.clusterEnv(), itest.ClusterService(h.t), "daemon")
}

// Stop stops both programs, if they run.
func (h *Host) Stop() {
	for _, p := range h.processes() {
		p.Stop()
	}
}

// processes returns the started programs in the order in which they must stop.
func (h *Host) processes() []*Process {
	return slices.DeleteFunc([]*Process{h.Cluster, h.Kubo}, func(p *Process) bool { return p == nil })
}

// run runs a program. An error fails the test.
func run(t testing.TB, env []string, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", filepath.Base(program), args, err, out)
	}
}
