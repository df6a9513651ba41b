package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// votesMove is the time limit for any change of the voters.
const votesMove = 3 * time.Minute

// startInZones founds a cluster with one peer for each letter, which is its zone. The letter e
// makes an edge.
func startInZones(t *testing.T, letters string, voters int) (*Cluster, map[*Peer]string) {
	c := newCluster(t)
	t.Cleanup(c.close)
	zones := make(map[*Peer]string)
	var addrs []string
	for i, zone := range strings.Split(letters, "") {
		zones[c.prepare(fmt.Sprint("peer", i+1))] = zone
		addrs = append(addrs, c.clusterAddr(i))
	}
	for _, p := range c.Peers {
		changeSettings(t, p, func(settings map[string]any) {
			set(settings, "cluster", "peers", addrs)
			set(settings, "cluster", "voters", voters)
			set(settings, "cluster", "edge", zones[p] == "e")
			set(settings, "cluster", "tags", map[string]string{"zone": zones[p]})
		})
	}
	c.RestartReady(c.Peers...)
	return c, zones
}

// awaitVoters returns the running voters as soon as there are n, and all other running peers are
// spares. No peer may warn of a missing vote then.
func (c *Cluster) awaitVoters(n int) (voters []*Peer) {
	c.t.Helper()
	Eventually(c.t, votesMove, func() error {
		voters = nil
		for _, p := range c.running() {
			var s api.Consensus
			if err := p.get("/health/consensus", &s); err != nil {
				return err
			}
			if s.Voter == s.Spare || s.Leader == "" || strings.Contains(s.Caution, "vote") {
				return fmt.Errorf("%s has not settled: %+v", p.Name, s)
			}
			p.ID = s.ID
			if s.Voter {
				voters = append(voters, p)
			}
		}
		if len(voters) != n {
			return fmt.Errorf("%d running peers vote, want %d", len(voters), n)
		}
		return nil
	})
	return voters
}

// expectWrites changes the pinset and the files through every running peer.
func (c *Cluster) expectWrites(label string) {
	c.t.Helper()
	for _, p := range c.running() {
		Eventually(c.t, time.Minute, func() error {
			if _, err := p.Add([]byte(label+p.Name), ""); err != nil {
				return err
			}
			_, err := p.RPC("files/mkdir", "/"+label+"/"+p.Name, "parents=true")
			return err
		})
	}
}

// Three of five first members keep a vote. A spare replaces a voter that dies, so the cluster
// survives the death of a second one.
func TestSpareReplacesVoter(t *testing.T) {
	t.Parallel()
	c, zones := startInZones(t, "aabbc", 3)
	voters := c.awaitVoters(3)
	if got := zones[voters[0]] + zones[voters[1]] + zones[voters[2]]; got != "abc" {
		t.Fatalf("the voters are in the zones %s", got)
	}
	c.Kill(voters[0])
	if now := c.awaitVoters(3); zones[now[0]] != "a" {
		t.Errorf("the vote of zone a has not stayed there: %s is the first voter", now[0].Name)
	}
	c.Kill(voters[1])
	c.expectWrites("two-down")
}

// An edge among the first members loses its vote, and the only voter cannot be removed.
func TestEdgeLeavesOneVoter(t *testing.T) {
	t.Parallel()
	c, _ := startInZones(t, "ae", 5)
	voter, edge := c.Peers[0], c.Peers[1]
	if c.awaitVoters(1)[0] != voter {
		t.Fatal("the edge votes")
	}
	_, err := edge.Do(http.MethodDelete, "/peers/"+voter.ID+"?force=true")
	if !isStatus(err, http.StatusConflict) || !strings.Contains(err.Error(), "last voter") {
		t.Errorf("removing the last voter: %v", err)
	}
	c.expectWrites("refused")
}

// Twelve peers in three zones go on without half of them, one whole zone included.
func TestHalfOfTwelveDown(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("runs twelve peers: only in fault mode (UNDERLAY_FAULT=1)")
	}
	c, zones := startInZones(t, "aaaabbbbcccc", 5)
	voters := c.awaitVoters(5)
	inZone := make(map[string]int)
	for _, p := range voters {
		inZone[zones[p]]++
	}
	if len(inZone) != 3 || max(inZone["a"], inZone["b"], inZone["c"]) != 2 {
		t.Fatalf("voters by zone: %v", inZone)
	}
	c.expectWrites("all-up")
	var down, spares []*Peer
	for _, p := range c.Peers {
		if zones[p] == zones[c.Leader()] {
			down = append(down, p)
		} else if !slices.Contains(voters, p) {
			spares = append(spares, p)
		}
	}
	down = append(down, spares[:2]...)
	c.KillAll(down...)
	c.expectWrites("six-down")
	c.awaitVoters(5)
	c.expectWrites("replaced")
	c.RestartReady(down...)
	for _, p := range c.Peers {
		if _, err := p.RPC("files/ls", "/six-down"); err != nil {
			t.Error(err)
		}
	}
}
