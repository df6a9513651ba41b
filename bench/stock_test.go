package bench

import (
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/test/stock"
)

// stockCluster controls three hosts of the stock stack.
type stockCluster struct {
	cluster *stock.Cluster
	side    *side
}

// startStock starts three hosts whose pinset and nodes already have the existing pins.
func startStock(b *testing.B, existing []string) *side {
	b.Helper()
	s := &stockCluster{cluster: stock.New(b, 3)}
	// This host is never started, because a running one syncs several times for each pin.
	filled := stock.New(b, 1).Hosts[0]
	filled.Dir = memoryDir(b)
	filled.InitKubo()
	pinOffline(b, filled.Repo(), existing)
	for _, h := range s.cluster.Hosts {
		h.InitKubo()
		copyPins(b, filled.Dir, h.Dir)
	}
	s.cluster.InitPeers()
	if len(existing) > 0 {
		state := writeState(b, existing)
		for _, h := range s.cluster.Hosts {
			h.Service("state", "import", "--force", state)
		}
	}

	s.side = &side{name: "stock", control: s, client: newClient(), existing: existing}
	for _, h := range s.cluster.Hosts {
		s.side.hosts = append(s.side.hosts, &host{rest: h.REST(), rpc: h.RPC(), api: h.Proxy()})
	}
	began := time.Now()
	for _, h := range s.cluster.Hosts {
		h.StartKubo()
	}
	for i := range s.cluster.Hosts {
		s.startCluster(i)
	}
	for i := range s.cluster.Hosts {
		s.side.awaitReady(b, i)
	}
	s.side.startup = time.Since(began)
	return s.side
}

// startPlainKubo starts a single kubo with default settings and without other nodes.
func startPlainKubo(b *testing.B) *side {
	b.Helper()
	h := stock.New(b, 1).Hosts[0]
	h.InitKubo()
	return runKubo(h)
}

// runKubo starts the kubo of a host that has a repository.
func runKubo(h *stock.Host) *side {
	h.StartKubo()
	h.AwaitKubo()
	return &side{name: "stock", client: newClient(),
		hosts: []*host{{rpc: h.RPC(), gateway: h.Gateway(), pids: []int{h.Kubo.PID()}}}}
}

func (s *stockCluster) start(host int) {
	s.cluster.Hosts[host].StartKubo()
	s.startCluster(host)
}

func (s *stockCluster) startCluster(host int) {
	h := s.cluster.Hosts[host]
	h.StartCluster()
	s.side.hosts[host].pids = []int{h.Kubo.PID(), h.Cluster.PID()}
}

func (s *stockCluster) stop(host int) { s.cluster.Hosts[host].Stop() }

func (s *stockCluster) check(host int) error {
	h := s.cluster.Hosts[host]
	return errors.Join(h.Kubo.Check(), h.Cluster.Check())
}

func (s *stockCluster) kill(host int) {
	s.cluster.Hosts[host].Cluster.Kill()
	s.cluster.Hosts[host].Kubo.Kill()
}

func (s *stockCluster) leader() (int, error) { return s.cluster.Leader() }
