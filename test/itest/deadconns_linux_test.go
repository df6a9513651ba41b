package itest

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// closedDead is logged for each connection that a peer takes for dead.
const closedDead = "closing a dead connection"

// startBehind starts two founders, and a third peer behind an uplink. Their nodes listen only on
// the given transport.
func startBehind(t *testing.T, third uplink, transport string) *netCluster {
	skipUnlessLong(t)
	t.Parallel()
	c := prepareOn(t, 2, uplink{}, uplink{}, third)
	for i, p := range c.Peers {
		changeSettings(t, p, func(s map[string]any) {
			set(s, "ipfs", "Addresses", map[string]any{"Swarm": []string{"/ip4/0.0.0.0/" + transport}})
		})
		// Unlike BBR, CUBIC fills a queue of any depth.
		c.net.shell(c.net.hosts[i].inside, "ip route change $(ip route show default) congctl cubic")
	}
	// The firewall knows the direction of a connection only if it tracks it from the start.
	c.net.shell(c.net.core, "nft add rule inet net wall ct state new counter")
	c.start()
	c.awaitNodePings()
	return c
}

const overTCP, overQUIC = "tcp/4001", "udp/4001/quic-v1"

// awaitNodePings waits until each node gets a response from each other one. The command pauses for
// a second after the response.
func (c *Cluster) awaitNodePings() {
	c.t.Helper()
	var pairs [][2]*Peer
	for _, p := range c.Peers {
		for _, q := range c.Others(p) {
			pairs = append(pairs, [2]*Peer{p, q})
		}
	}
	Eventually(c.t, time.Minute, func() error {
		return errors.Join(syncs.Parallel(pairs, func(pair [2]*Peer) error {
			var id struct{ IPFS struct{ ID string } }
			if err := pair[1].get("/id", &id); err != nil {
				return err
			}
			out, err := pair[0].NodeRPC("ping", id.IPFS.ID, "count=1")
			if !strings.Contains(out, "Average latency") {
				return fmt.Errorf("%s pings %s: %s, %v", pair[0].Name, pair[1].Name, out, err)
			}
			return nil
		})...)
	})
}

// recoveryLimit is the promise of docs/operate/networks.md.
const recoveryLimit = 10 * time.Second

func TestDeadConnectionsAreReplaced(t *testing.T) {
	home := uplink{router: homeRouter}
	for name, row := range map[string]struct {
		third     uplink
		transport string
	}{
		"TCP":                  {uplink{}, overTCP},
		"QUIC":                 {uplink{}, overQUIC},
		"TCP, one side dials":  {home, overTCP},
		"QUIC, one side dials": {home, overQUIC},
	} {
		t.Run(name, func(t *testing.T) {
			c := startBehind(t, row.third, row.transport)
			for event, strike := range map[string]func(){
				"all forgotten":           func() { c.net.forget("") },
				"nodes forgotten":         func() { c.net.forget("ct original proto-dst 4001") },
				"one direction forgotten": func() { c.net.forget("ct direction reply") },
				"new address":             c.net.hosts[2].changeAddress,
			} {
				strike()
				c.expectRecovery(event)
			}
		})
	}
}

// expectRecovery checks that all peers take adds, and all nodes answer, within recoveryLimit.
func (c *Cluster) expectRecovery(event string) {
	c.t.Helper()
	defer c.expectWithin(event+": recovery", time.Now(), TimeLimit(recoveryLimit))
	for _, p := range c.Peers {
		Eventually(c.t, time.Minute, func() error {
			_, err := p.Add(testkit.RandomBytes(300<<10), "")
			return err
		})
	}
	c.awaitNodePings()
}

// A file is copied over the third peer's line in each direction, and then that peer is paused.
func TestSlowConnectionsAreKept(t *testing.T) {
	saturated := lineQuality{roundTrip: 20 * time.Millisecond, bitsPerSecond: 1e6,
		queue: 3 * time.Second}
	lossy := lineQuality{roundTrip: 300 * time.Millisecond, loss: 0.03}
	for name, row := range map[string]struct {
		line      lineQuality
		transport string
		size      int
	}{
		"saturated, TCP":  {saturated, overTCP, 4 << 20},
		"saturated, QUIC": {saturated, overQUIC, 4 << 20},
		"lossy, TCP":      {lossy, overTCP, 1 << 20},
		"lossy, QUIC":     {lossy, overQUIC, 1 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			c := startBehind(t, uplink{line: row.line}, row.transport)
			far, before := c.Peers[2], c.net.hosts[2].sockets()
			c.copyFile(c.Peers[0], row.size)
			c.copyFile(far, row.size)
			c.Pause(far)
			<-time.After(8 * time.Second)
			c.Resume(far)
			c.copyFile(c.Peers[0], 300<<10)
			after := c.net.hosts[2].sockets()
			if slices.ContainsFunc(before, func(s string) bool { return !slices.Contains(after, s) }) {
				t.Errorf("sockets were closed: %q before, and %q after", before, after)
			}
			for _, p := range c.Peers {
				if n := strings.Count(p.log(t), closedDead); n > 0 {
					t.Errorf("%s has taken %d connections for dead", p.Name, n)
				}
			}
		})
	}
}

// copyFile adds a file with large blocks, and waits until every peer has it.
func (c *Cluster) copyFile(from *Peer, size int) {
	c.t.Helper()
	const options = "raw-leaves=true&chunker=size-1048576"
	began, content := time.Now(), testkit.RandomBytes(size)
	var cid string
	Eventually(c.t, 4*time.Minute, func() (err error) {
		cid, err = from.Add(content, options)
		return err
	})
	Eventually(c.t, 4*time.Minute, func() error { return c.Peers[0].PinnedOn(cid, len(c.Peers)) })
	c.t.Logf("copying %d bytes from %s took %s", size, from.Name, time.Since(began).Round(time.Second))
}

// sockets identifies the open TCP connections to other hosts.
func (h *netHost) sockets() []string {
	out, err := exec.Command("nsenter", "--net="+string(h.inside), "ss", "-Htne", "state",
		"established", "dst", "45.0.0.0/8").Output()
	inodes := regexp.MustCompile(`ino:\d+`).FindAllString(string(out), -1)
	if err != nil || len(inodes) == 0 {
		h.net.t.Fatalf("list sockets: %v: %s", err, out)
	}
	return inodes
}
