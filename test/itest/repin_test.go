package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// holders returns the allocated peers of each pin, by the pin's name.
func (p *Peer) holders() (map[string][]string, error) {
	return p.holdersBy(func(pin clusterapi.Pin) string { return pin.Name })
}

func (p *Peer) holdersByCID() (map[string][]string, error) {
	return p.holdersBy(func(pin clusterapi.Pin) string { return pin.Cid.String() })
}

func (p *Peer) holdersBy(key func(clusterapi.Pin) string) (map[string][]string, error) {
	body, err := p.Do(http.MethodGet, "/allocations")
	if err != nil {
		return nil, err
	}
	all := make(map[string][]string)
	for line := range strings.Lines(string(body)) {
		var pin clusterapi.Pin
		if err := json.Unmarshal([]byte(line), &pin); err != nil {
			return nil, err
		}
		all[key(pin)] = append(all[key(pin)], clusterapi.PeersToStrings(pin.Allocations)...)
	}
	return all, nil
}

// pinOn pins n files with so many copies. One copy is on the preferred peer, and the allocator
// chooses the others.
func (c *Cluster) pinOn(n, copies int, preferred *Peer) {
	c.t.Helper()
	for i := range n {
		cid := preferred.mustAdd(c.t, fmt.Appendf(nil, "file %d", i), "pin=false")
		query := fmt.Sprintf("?name=file%d&replication-min=%d&replication-max=%d&user-allocations=%s", i,
			copies, copies, preferred.ID)
		c.must(c.Peers[i%len(c.Peers)].Do(http.MethodPost, "/pins/"+cid+query))
	}
}

// If a member is down for longer than cluster.repin_after, other peers hold its pins. A restart
// within that time changes nothing.
func TestPinsOfAbsentMember(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "cluster:\n  repin_after: 12s\n"))
	gone := c.Others(c.Leader())[0]
	stay := c.Others(gone)
	const files = 10
	c.pinOn(files, 2, gone)
	Eventually(t, time.Minute, func() error { return stay[0].heldBy(files, 2) })
	before, err := stay[0].holders()
	if err != nil {
		t.Fatal(err)
	}
	c.Kill(gone)
	c.Restart(gone)
	c.AwaitReady(c.Peers...)
	after, err := stay[0].holders()
	if err != nil || fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("holders after a short restart: %v, %v, want %v", after, err, before)
	}

	c.Kill(gone)
	Eventually(t, time.Minute, func() error {
		all, err := stay[0].holders()
		if err != nil {
			return err
		}
		for name, holders := range all {
			if len(holders) != 2 || slices.Contains(holders, gone.ID) {
				return fmt.Errorf("%s is allocated to %v, want two peers without %s", name, holders, gone.ID)
			}
		}
		return stay[1].heldBy(files, 2)
	})
	c.Restart(gone)
	c.AwaitReady(c.Peers...)
}

// heldBy returns nil if there are so many pins, and each is held by so many peers.
func (p *Peer) heldBy(pins, copies int) error {
	all, err := p.statuses("?filter=pinned")
	if err != nil {
		return err
	}
	if len(all) != pins {
		return fmt.Errorf("%d pins are held, want %d", len(all), pins)
	}
	for _, s := range all {
		held := 0
		for _, info := range s.PeerMap {
			if info.Status == "pinned" {
				held++
			}
		}
		if held != copies {
			return fmt.Errorf("%s is held by %d peers, want %d", s.Name, held, copies)
		}
	}
	return nil
}

// A rebalance moves pins from a peer that holds all to the others. A dry run returns the same
// moves, and makes none.
func TestRebalance(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "storage: {max: 1GB}\n"))
	const files = 30
	c.pinOn(files, 1, c.Peers[0])
	rebalance := func(query string) int {
		body, err := c.Peers[1].Do(http.MethodPost, "/pins/rebalance"+query)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(body), "error") {
			t.Errorf("POST /pins/rebalance%s: %s", query, body)
		}
		return strings.Count(string(body), "\n")
	}
	if moves := rebalance("?dry-run=true"); moves != 0 {
		t.Errorf("dry run: %d moves away from the peer that the user has selected, want none", moves)
	}
	c.dropPreferences()
	before := c.spread()
	moves := rebalance("?dry-run=true")
	if now := c.spread(); fmt.Sprint(now) != fmt.Sprint(before) {
		t.Errorf("a dry run has changed the pins per peer from %v to %v", before, now)
	}
	if made := rebalance(""); made != moves || made != files*2/3 {
		t.Errorf("rebalance made %d moves, its dry run %d, want %d", made, moves, files*2/3)
	}
	for id, n := range c.spread() {
		if n != files/3 {
			t.Errorf("%s holds %d pins after the rebalance, want %d; before: %v", id, n, files/3, before)
		}
	}
	if again := rebalance("?dry-run=true"); again != 0 {
		t.Errorf("a second rebalance would make %d moves, want none", again)
	}
	Eventually(t, time.Minute, func() error { return c.Peers[2].heldBy(files, 1) })
}

// dropPreferences pins everything again without user-allocations. The holders do not change.
func (c *Cluster) dropPreferences() {
	c.t.Helper()
	body, err := c.Peers[0].Do(http.MethodGet, "/allocations")
	if err != nil {
		c.t.Fatal(err)
	}
	for line := range strings.Lines(string(body)) {
		var pin clusterapi.Pin
		if err := json.Unmarshal([]byte(line), &pin); err != nil {
			c.t.Fatal(err)
		}
		query := fmt.Sprintf("?name=%s&replication-min=1&replication-max=1", pin.Name)
		c.must(c.Peers[1].Do(http.MethodPost, "/pins/"+pin.Cid.String()+query))
	}
}

// spread returns the number of pins allocated to each peer.
func (c *Cluster) spread() map[string]int {
	c.t.Helper()
	all, err := c.Peers[2].holders()
	if err != nil {
		c.t.Fatal(err)
	}
	counts := make(map[string]int)
	for _, holders := range all {
		for _, id := range holders {
			counts[id]++
		}
	}
	return counts
}

// The replication factor limits the holders of a pin. The gateways of all peers serve it.
func testReplicationFactor(t *testing.T, c *Cluster) {
	probe := missingCIDOf("on three of three")
	Eventually(t, time.Minute, func() error { // allocation needs the metrics of all peers
		_, err := c.Peers[0].Do("POST", "/pins/"+probe+"?replication=3")
		return err
	})
	c.must(c.Peers[0].Do("DELETE", "/pins/"+probe))
	cid := c.Peers[1].mustAdd(t, []byte("on two of three"), "pin=false")
	c.must(c.Peers[0].Do("POST", "/pins/"+cid+"?replication=2"))
	c.Acked(cid)
	pin, err := c.Peers[2].Allocation(cid)
	if err != nil || len(pin.Allocations) != 2 {
		t.Fatalf("allocations with replication=2: %v, %v, want two peers", pin.Allocations, err)
	}
	Eventually(t, 30*time.Second, func() error { return c.Peers[2].PinnedOn(cid, 2) })
	for _, p := range c.Peers {
		if _, err := p.Fetch("/ipfs/" + cid); err != nil {
			t.Errorf("gateway of %s: %v", p.Name, err)
		}
	}
}
