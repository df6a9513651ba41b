package itest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/releases"
)

// Peers of two releases found a cluster, whichever of them proposes it. Its upgrade is unfinished.
func TestNewMixedCluster(t *testing.T) {
	t.Parallel()
	for oldAt, proposer := range []string{"the old one proposes", "this release proposes"} {
		t.Run(proposer, func(t *testing.T) {
			t.Parallel()
			c, old, upgraded := foundMixed(t, oldAt)
			c.awaitUpgrade(upgraded, func(u api.Upgrade) bool {
				return slices.Equal(u.Waiting, []string{old.Name})
			})
			c.pinAgain(c.shell(), old, -1)
			c.switchTo(old, "")
			c.awaitUpgrade(upgraded, func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
		})
	}
}

// foundMixed founds a cluster of two peers, and adds through each. Peer oldAt is the older one.
func foundMixed(t *testing.T, oldAt int) (c *Cluster, old, upgraded *Peer) {
	program, c := releaseProgram(t, releases.Previous), newCluster(t)
	c.prepareInOrder(2)
	old, upgraded = c.Peers[oldAt], c.Peers[1-oldAt]
	old.program = program
	t.Cleanup(c.close)
	c.RestartReady(c.Peers...)
	for _, p := range c.Peers {
		c.add(p, []byte(p.Name), "")
	}
	return c, old, upgraded
}

// prepareInOrder prepares the first members of a cluster. The first peer has the lowest ID, so it
// proposes them.
func (c *Cluster) prepareInOrder(n int) {
	var identities []*clusterconfig.Identity
	var addrs []string
	for i := range n {
		identity, err := clusterconfig.NewIdentity()
		c.must(nil, err)
		identities = append(identities, identity)
		c.prepare(fmt.Sprint("peer", i+1))
		addrs = append(addrs, c.clusterAddr(i))
	}
	slices.SortFunc(identities, func(a, b *clusterconfig.Identity) int {
		return cmp.Compare(a.ID, b.ID)
	})
	for i, p := range c.Peers {
		dir := filepath.Join(p.dir, "data", "cluster")
		c.must(nil, os.MkdirAll(dir, 0o700))
		c.must(nil, identities[i].SaveJSON(filepath.Join(dir, "identity.json")))
		p.env = []string{"UNDERLAY_CLUSTER_PEERS=" + strings.Join(addrs, ",")}
	}
}

// A peer that skips a release is left out, and says why. It waits until the others follow.
func TestUpgradeFromAnOlderRelease(t *testing.T) {
	t.Parallel()
	const remedy = "upgrade all peers to 0.8 first, or stop all peers and upgrade them all at once"
	c := startBeforePrevious(t)
	first, rest := c.Peers[0], c.Peers[1:]
	c.upgradeUnready(first, remedy)
	c.awaitLog(remedy, first)
	c.shell().says("status --api "+first.API, remedy)
	c.AwaitReady(rest...)
	c.add(rest[0], []byte("without the upgraded peer"), "")

	c.switchAll("", rest...)
	c.awaitUpgrade(first, func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
}

// startBeforePrevious starts three peers of release 0.7, with a pin.
func startBeforePrevious(t *testing.T) *Cluster {
	program, c := releaseProgram(t, "0.7"), newCluster(t)
	for _, p := range c.prepareThree() {
		p.program = program
	}
	t.Cleanup(c.close)
	c.RestartReady(c.Peers...)
	c.learnIDs()
	c.add(c.Peers[0], []byte("before"), "")
	return c
}

// upgradeUnready upgrades a peer, and waits until its health check fails for a reason.
func (c *Cluster) upgradeUnready(p *Peer, reason string) {
	c.Stop(p)
	p.program = ""
	c.Restart(p)
	Eventually(c.t, time.Minute, func() error {
		if err := health(p); err == nil || !strings.Contains(err.Error(), reason) {
			return fmt.Errorf("the health of the upgraded peer: %v", err)
		}
		return nil
	})
}

// The first peer of this release finishes the upgrade to 0.8. A rollback to 0.8 still works.
func TestUpgradeFromAnUnfinishedUpgrade(t *testing.T) {
	t.Parallel()
	c, previous := startBeforePrevious(t), releaseProgram(t, releases.Previous)
	c.switchAll(previous, c.Peers...)
	c.awaitUpgrade(c.Peers[0], func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
	c.As(mustToken(t, c.Peers[0], `"admin"`))
	c.switchTo(c.Peers[0], "")
	c.awaitUpgrade(c.Peers[1], func(u api.Upgrade) bool { return u.Finished })
	for _, program := range []string{"", previous} {
		for _, p := range c.Peers {
			c.switchTo(p, program)
			for _, through := range c.Peers {
				mustToken(t, through, `"read"`) // its commit has a requirement
			}
		}
	}
}

// While a leader of 0.8 serves a member of 0.7, a peer of this release is not ready, and
// finishes no upgrade. Upgrading either of the two ends that.
func TestUpgradeWithThreeReleases(t *testing.T) {
	t.Parallel()
	const reason = "the upgrade to release 0.8 is not finished"
	for _, next := range []string{"the oldest", "the leader"} {
		t.Run(next, func(t *testing.T) {
			c, previous := startBeforePrevious(t), releaseProgram(t, releases.Previous)
			oldest, leader, upgraded := c.Peers[0], c.Peers[1], c.Peers[2]
			c.Stop(oldest)
			c.switchAll(previous, leader, upgraded)
			c.RestartReady(oldest)
			if c.Leader() != leader {
				leader, upgraded = upgraded, leader
			}
			c.upgradeUnready(upgraded, reason)
			c.shell().says("status --api "+upgraded.API, oldest.Name+" runs a release before 0.8")
			c.awaitUpgrade(leader, func(u api.Upgrade) bool { return !u.Finished })
			c.add(oldest, []byte("with three releases"), "")

			if next == "the oldest" {
				c.switchTo(oldest, previous)
			} else {
				c.switchTo(leader, "")
			}
			c.AwaitReady(upgraded)
			c.As(mustToken(t, upgraded, `"admin"`))
			c.switchAll("", oldest, leader)
			c.awaitUpgrade(oldest, func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
		})
	}
}
