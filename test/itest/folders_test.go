package itest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// A folder of a peer comes back older than the others, as another peer's, or not at all. No peer
// counts a copy that it lacks, and all content gets its two copies back.
func TestSwappedFolders(t *testing.T) {
	t.Parallel()
	folders := []string{"ipfs/packs", "ipfs/packs/index-1", "ipfs/underlay-pins", "ipfs/datastore",
		"ipfs", "cluster/state", "cluster/snapshots", "cluster/log", "cluster"}
	inCI := []string{"ipfs/packs older", "ipfs/packs/index-1 foreign", "ipfs/underlay-pins foreign"}
	for _, folder := range folders {
		for _, kind := range []string{"older", "foreign", "absent"} {
			name := folder + " " + kind
			if testkit.FaultMode() || slices.Contains(inCI, name) {
				t.Run(name, func(t *testing.T) { testSwappedFolder(t, folder, kind) })
			}
		}
	}
}

func testSwappedFolder(t *testing.T, folder, kind string) {
	t.Parallel()
	c := Start(t)
	victim, partner, other := c.Peers[0], c.Peers[1], c.Peers[2]
	var cids []string
	write := func(holder *Peer) {
		content := testkit.Noise(uint64(len(cids)), 300<<10)
		cids = append(cids, c.addOn(content, partner, holder))
		c.must(nil, partner.WriteFile(fmt.Sprint("/", len(cids)), content[1:]))
		Eventually(t, time.Minute, c.checkFilesHeld)
	}
	write(victim)
	write(other)
	substitute := filepath.Join(c.Dir, "substitute")
	if source := map[string]*Peer{"older": victim, "foreign": other}[kind]; source != nil {
		c.Stop(source)
		c.must(exec.Command("cp", "-Rp", filepath.Join(source.dir, "data", folder), substitute).Output())
		c.RestartReady(source)
	} else {
		c.must(nil, os.Mkdir(substitute, 0o700)) // an empty mount point
	}
	write(victim)

	c.Stop(victim)
	path, own := filepath.Join(victim.dir, "data", folder), filepath.Join(c.Dir, "own")
	c.must(nil, os.Rename(path, own))
	c.must(nil, os.Rename(substitute, path))
	if kind == "foreign" && folder == "cluster" { // the folder has the other peer's identity
		c.Restart(victim)
		c.AwaitEnd(victim)
		c.must(nil, os.RemoveAll(path))
		c.must(nil, os.Rename(own, path))
	}
	c.RestartReady(victim)
	c.learnIDs()
	c.expectTwoRealCopies(cids)
	if kind == "foreign" && folder == "ipfs" { // the folder has the identity of the other node
		c.shell().says("status", "runs the same IPFS node as "+other.Name, "delete ipfs/config")
		c.Stop(victim)
		c.must(nil, os.Remove(filepath.Join(path, "config")))
		c.RestartReady(victim)
		cids = append(cids, c.addOn([]byte("between the two"), victim, other))
	}
	// The victim becomes a holder of content that only the other peer's folder lists.
	holders := partner.ID + "," + victim.ID
	c.must(partner.post("/pins/"+cids[1]+"?replication=2&user-allocations="+holders, ""))
	write(victim)
	c.expectTwoRealCopies(cids)
}

// expectTwoRealCopies waits until two peers report each pin as pinned. It fails as soon as a peer
// reports a copy without having its blocks.
func (c *Cluster) expectTwoRealCopies(cids []string) {
	c.t.Helper()
	for _, cid := range cids {
		Eventually(c.t, 2*time.Minute, func() error {
			status, err := c.Peers[1].Status(cid)
			copies := 0
			for _, p := range c.Peers {
				if status.PeerMap[p.ID].Status != clusterapi.TrackerStatusPinned {
					continue
				}
				if err := p.hasDAG(cid); err != nil {
					c.t.Fatalf("%s counts a copy of %s that it lacks: %v", p.Name, cid, err)
				}
				copies++
			}
			if copies < 2 {
				return fmt.Errorf("%s has %d copies: %+v, %v", cid, copies, status, err)
			}
			return nil
		})
	}
}
