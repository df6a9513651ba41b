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

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/releases"
)

// Peers of two releases found a cluster, whichever of them proposes it. Its upgrade is unfinished.
func TestNewMixedCluster(t *testing.T) {
	t.Parallel()
	for oldAt, proposer := range []string{"the old one proposes", "this release proposes"} {
		t.Run(proposer, func(t *testing.T) {
			t.Parallel()
			c, old, upgraded := foundMixed(t, oldAt)
			c.awaitUpgrade(upgraded, func(u wire.Upgrade) bool {
				return slices.Equal(u.Waiting, []string{old.Name})
			})
			expectFiltersNeedUpgrade(t, upgraded)
			c.switchTo(old, "")
			c.awaitUpgrade(upgraded, func(u wire.Upgrade) bool { return !u.RollbackUntil.IsZero() })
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
	const remedy = "upgrade all peers to 0.5 first, or stop all peers and upgrade them all at once"
	program, c := releaseProgram(t, "0.4"), newCluster(t)
	for _, p := range c.prepareThree() {
		p.program = program
	}
	t.Cleanup(c.close)
	c.RestartReady(c.Peers...)
	first, rest := c.Peers[0], c.Peers[1:]
	c.add(first, []byte("before"), "")
	c.Stop(first)
	first.program = ""
	c.Restart(first)
	c.awaitLog(remedy, first)
	Eventually(t, time.Minute, func() error {
		if err := health(first); err == nil || !strings.Contains(err.Error(), remedy) {
			return fmt.Errorf("the health of the upgraded peer: %v", err)
		}
		return nil
	})
	c.shell().says("status --api "+first.API, remedy)
	c.AwaitReady(rest...)
	c.add(rest[0], []byte("without the upgraded peer"), "")

	c.switchAll("", rest...)
	c.awaitUpgrade(first, func(u wire.Upgrade) bool { return !u.RollbackUntil.IsZero() })
}
