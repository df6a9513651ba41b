package boottest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// TestMoveFromBackup moves a cluster while clients read. A new cluster restores the backup, fetches
// the content from the old one over the IPFS network, and then replaces it behind the balancer. No
// read may fail.
func TestMoveFromBackup(t *testing.T) {
	old := formCluster(t)
	old.fill(50, 64<<10)
	saved := old.backup(old.has["a"])
	reads := old.reads()

	began := time.Now()
	moved := old.elsewhere("moved")
	for _, slot := range slots() {
		moved.awaitSignal("Formed", moved.has[slot])
	}
	if _, err := moved.do(http.MethodPost, moved.has["a"].api("/restore?take-over=true"), "",
		bytes.NewReader(saved)); err != nil {
		t.Fatal(err)
	}
	for _, slot := range slots() {
		moved.connect(moved.has[slot], old.has[slot])
	}
	moved.contents = old.acknowledged()
	for _, slot := range slots() {
		itest.Eventually(t, waitTimeout, func() error { return moved.replicated(moved.has[slot]) })
	}
	old.figure("move to a new cluster from a backup: %s until it holds all pins",
		seconds(time.Since(began)))
	for _, slot := range slots() {
		moved.balancer.register(moved.has[slot])
		moved.awaitBalanced(slot)
	}
	for _, slot := range slots() {
		old.terminate(old.has[slot])
	}
	reads.end()
	moved.fill(10, 1<<10)
	moved.isOneCluster()
}

// elsewhere boots a second cluster, which is not behind the balancer.
func (c *cluster) elsewhere(name string) *cluster {
	c.t.Helper()
	next := &cluster{
		t: c.t, region: c.region, name: name, balancer: c.balancer, client: c.client, image: c.image,
		copies: c.copies, token: c.token,
		volumeOf: make(map[string]*volume), has: make(map[string]*instance),
	}
	next.release(os.Getenv(packageVar))
	for _, slot := range slots() {
		next.volumeOf[slot] = next.volume(slot, nil)
		i := next.prepareAside(slot, next.volumeOf[slot])
		// Here the old peers have private addresses, unlike on AWS.
		i.check(os.WriteFile(filepath.Join(i.root, "etc/systemd/system/underlay.service.d/dial.conf"),
			[]byte("[Service]\nEnvironment=UNDERLAY_API_DIAL_NETWORKS=10.77.0.0/16\n"), 0o644))
		next.has[slot] = i
		i.boot()
	}
	return next
}

// connect connects the IPFS nodes of two instances. On the public network, nodes find each other
// without help.
func (c *cluster) connect(from, to *instance) {
	c.t.Helper()
	raw, err := c.do(http.MethodPost, to.api("/api/v0/id"), "", nil)
	from.check(err)
	var node struct{ ID string }
	from.check(json.Unmarshal(raw, &node))
	addr := fmt.Sprintf("/ip4/%s/tcp/4001/p2p/%s", to.addr, node.ID)
	_, err = c.do(http.MethodPost, from.api("/api/v0/swarm/connect?arg="+url.QueryEscape(addr)), "",
		nil)
	from.check(err)
}
