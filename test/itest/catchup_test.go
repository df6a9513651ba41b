package itest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A new member takes minutes to install a large snapshot. Meanwhile writes get their second copy on
// that member, although it does not know their pins yet.
func TestWritesWhileAMemberCatchesUp(t *testing.T) {
	t.Parallel()
	for name, copies := range map[string]string{
		"a copy on every peer": "", "two copies": "replication-min=2&replication-max=2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := NewManualCluster(t, "")
			first := c.Join("first")
			second, resume := c.joinWithoutSnapshot(first)
			client := first.impatient(TimeLimit(5 * time.Second))
			large, small := testkit.RandomBytes(600<<10), testkit.RandomBytes(100)
			c.must(nil, client.restAdd(copies, large))
			successor := client.mustAdd(t, small, "pin=false")
			c.must(client.RPC("pin/update", client.mustAdd(t, []byte("replaced"), ""), successor))
			if health(second) == nil {
				t.Fatal("the new member has caught up too early")
			}
			files := map[string][]byte{successor: small, client.mustAdd(t, large, "only-hash=true"): large}

			// Only the copies of the new member are left, and it has forgotten why it has them.
			c.Kill(second)
			c.Stop(first)
			c.must(nil, os.RemoveAll(filepath.Join(first.dir, "data", "ipfs", "packs")))
			resume()
			c.RestartReady(first, second)
			c.must(second.NodeRPC("repo/gc"))
			c.must(nil, second.hasAll(files))
		})
	}
}

// joinWithoutSnapshot adds a member to a cluster of one peer. The member needs a snapshot, and
// cannot store it until resume is called.
func (c ManualCluster) joinWithoutSnapshot(first *Peer) (second *Peer, resume func()) {
	c.must(first.RPC("pin/add", InlineCID("before the snapshot")))
	c.Stop(first)
	// A recovery is the only way to get a snapshot at once.
	c.shell().must("recover-majority", "--data-dir", filepath.Join(first.dir, "data"), "--yes")
	second = c.prepare("second", 0)
	second.flags = []string{"--cluster-bootstrap-expect=-1"}
	c.Restart(second)
	Eventually(c.t, time.Minute, func() error { _, err := second.consensus(); return err })
	snapshots := filepath.Join(second.dir, "data", "cluster", "snapshots")
	c.must(nil, os.Remove(snapshots))
	c.RestartReady(first)
	Eventually(c.t, time.Minute, func() error {
		var o api.Overview
		if err := first.get("/overview", &o); err != nil || len(o.Peers) != 2 {
			return fmt.Errorf("the cluster has %d members: %v", len(o.Peers), err)
		}
		return nil
	})
	return second, func() { c.must(nil, os.Mkdir(snapshots, 0o700)) }
}
