package stock

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Cluster is a cluster of stock hosts.
type Cluster struct{ Hosts []*Host }

// New returns a cluster with directories and ports for this many hosts. It starts nothing. Programs
// that its hosts start end with the test.
func New(t testing.TB, hosts int) *Cluster {
	t.Helper()
	secret := testkit.RandomBytes(32)
	dir, free := t.TempDir(), make([]int, ports*hosts)
	for i := range free {
		free[i] = testkit.FreePort(t)
	}
	c := &Cluster{}
	for i := range hosts {
		h := newHost(t, filepath.Join(dir, "peer"+strconv.Itoa(i+1)), hex.EncodeToString(secret),
			free[ports*i:])
		c.Hosts = append(c.Hosts, h)
	}
	t.Cleanup(func() {
		c.Stop()
		for _, h := range c.Hosts {
			for _, p := range h.processes() {
				p.showFailure(t)
			}
		}
	})
	return c
}

// Stop ends all programs.
func (c *Cluster) Stop() {
	var ending sync.WaitGroup
	for _, h := range c.Hosts {
		ending.Go(h.Stop)
	}
	ending.Wait()
}

// InitPeers creates the identity of every cluster peer, then the configurations with the addresses
// of all peers.
func (c *Cluster) InitPeers() {
	var addresses []string
	for _, h := range c.Hosts {
		h.Service("init", "--consensus", "raft")
		raw := testkit.ReadFile(h.t, filepath.Join(h.Dir, "cluster", "identity.json"))
		var identity struct{ ID string }
		if err := json.Unmarshal(raw, &identity); err != nil {
			h.t.Fatal(err)
		}
		h.ID = identity.ID
		addresses = append(addresses, localAddr(h.peerSwarm)+"/p2p/"+h.ID)
	}
	for _, h := range c.Hosts {
		h.Service("init", "--force", "--consensus", "raft", "--peers", strings.Join(addresses, ","))
	}
}

// ErrNoLeader is returned while no peer leads.
var ErrNoLeader = errors.New("no host leads")

// electionLine matches the log line of a peer that has won an election.
var electionLine = regexp.MustCompile(`(?m)^(\S+)\s.*entering leader state`)

// Leader returns the host that has won the latest election. It reads the logs, because no API names
// the leader.
func (c *Cluster) Leader() (int, error) {
	latest, leader := "", -1
	for i, h := range c.Hosts {
		raw, err := os.ReadFile(h.Log())
		if err != nil {
			return 0, fmt.Errorf("find the leader: %w", err)
		}
		for _, found := range electionLine.FindAllSubmatch(raw, -1) {
			if at := string(found[1]); at > latest {
				latest, leader = at, i
			}
		}
	}
	if leader < 0 {
		return 0, ErrNoLeader
	}
	return leader, nil
}
