package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// edgeCluster has two storing members, and a third member that the test turns into an edge.
type edgeCluster struct {
	*Cluster
	stores []*Peer
	edge   *Peer
	// everywhere is a pin on every peer, and file is in the cluster's files.
	everywhere, file string
}

// The life of an edge: a storing member becomes one, serves every route, stores again, and leaves.
func TestEdge(t *testing.T) {
	t.Parallel()
	// No pin has that many holders, so an acknowledgement needs all of them.
	c := edgeCluster{Cluster: Start(t, "--config", settingsFile(t, "cluster: {ack_replicas: 3}\n"))}
	c.stores, c.edge = c.Peers[:2], c.Peers[2]
	token := mustToken(t, c.edge, `"admin"`)
	c.As(token)
	c.everywhere = c.add(c.edge, testkit.Noise(4610, 300<<10), "")
	c.must(nil, c.edge.WriteFile("/before", testkit.Noise(4611, 300<<10)))
	c.file = c.fileCID("/before")
	Eventually(t, time.Minute, c.checkFilesHeld)

	c.becomeEdgeWithOnlyCopy()
	routes := c.routes()
	t.Run("near writes", func(t *testing.T) { c.writeNear(t, routes) })
	t.Run("writes through it", func(t *testing.T) { c.writeThrough(t, routes) })
	t.Run("refusals", c.expectRefusals)
	t.Run("totals", c.expectTotals)
	t.Run("cache", c.expectBoundedCache)

	limitStorage(t, "1GB", c.edge)
	c.restartAs(false)
	Eventually(t, time.Minute, func() error {
		return errors.Join(c.edge.PinnedOn(c.everywhere, 3), c.edge.hasDAG(c.everywhere),
			c.checkFilesHeld())
	})
	c.restartAs(true)
	user := c.shell()
	user.env = append(user.env, "UNDERLAY_TOKEN="+token)
	user.must("peers", "rm", c.edge.Name, "--api", c.stores[0].API)
	c.StopRemoved(c.edge)
	c.must(nil, c.stores[0].PinnedOn(c.everywhere, 2))
}

// restartAs restarts the third member as an edge, or as a storing member.
func (c edgeCluster) restartAs(edge bool) {
	c.t.Helper()
	c.Stop(c.edge)
	c.edge.flags = []string{fmt.Sprint("--edge=", edge), "--log-level=debug"}
	c.RestartReady(c.edge)
}

func (c edgeCluster) fileCID(path string) string {
	c.t.Helper()
	var stat struct{ Hash string }
	answer, err := c.stores[0].RPC("files/stat", path)
	c.must(nil, err)
	c.must(nil, json.Unmarshal([]byte(answer), &stat))
	return stat.Hash
}

// becomeEdgeWithOnlyCopy checks that a new edge keeps its copies until the others have theirs: of a
// pin that names it alone, and of a pin on every peer that has not fitted on the others.
func (c edgeCluster) becomeEdgeWithOnlyCopy() {
	t := c.t.(*testing.T)
	only := c.addOn(testkit.Noise(4612, 4<<20), c.edge)
	// This is less than they hold. With some room left, concurrent writes may exceed the limit.
	limitStorage(t, "500KB", c.stores...)
	unspread := c.edge.mustAdd(t, testkit.Noise(4613, 4<<20), "pin=false")
	c.must(c.edge.Do(http.MethodPost, "/pins/"+unspread))
	Eventually(t, time.Minute, func() error { return c.edge.PinnedOn(unspread, 1) })

	c.restartAs(true)
	Eventually(t, time.Minute, c.edge.collect)
	c.must(nil, errors.Join(c.edge.hasDAG(only), c.edge.hasDAG(unspread)))
	for _, p := range c.stores {
		if p.hasDAG(unspread) == nil {
			t.Fatalf("%s has stored a pin that does not fit", p.Name)
		}
	}
	_, err := c.stores[0].Do(http.MethodDelete, "/peers/"+c.edge.ID)
	if !isStatus(err, http.StatusConflict) || !strings.Contains(err.Error(), "2 pins") {
		t.Fatalf("the removal of an edge with two last copies: %v, want 409", err)
	}

	limitStorage(t, "1GB", c.stores...)
	for _, p := range c.Peers { // each chooses holders by the figures that it has heard
		Eventually(t, time.Minute, func() error {
			return p.knowsEmpty(map[*Peer]int{c.stores[0]: 1e9, c.stores[1]: 1e9})
		})
	}
	c.must(c.stores[0].Do(http.MethodPost, "/pins/recover"))
	Eventually(t, 2*time.Minute, func() error {
		listed, err := c.assignedTo(only, c.edge)
		if err != nil || listed > 0 {
			return fmt.Errorf("the pin still names the edge, %v", err)
		}
		return errors.Join(c.edge.PinnedOn(only, 1), c.edge.PinnedOn(unspread, 2))
	})
	c.awaitGoneFromEdge(t, only, unspread, c.everywhere, c.file)
}

// awaitGoneFromEdge waits until a collection on the edge removes some DAGs.
func (c edgeCluster) awaitGoneFromEdge(t *testing.T, roots ...string) {
	t.Helper()
	Eventually(t, 2*time.Minute, func() error {
		if err := c.edge.collect(); err != nil {
			return err
		}
		return c.noneOnEdge(roots)
	})
}

// noneOnEdge returns nil if the edge has none of some blocks.
func (c edgeCluster) noneOnEdge(cids []string) error {
	stored, err := c.edge.blocks()
	if err != nil {
		return err
	}
	for i, cid := range cids {
		hashes := make(map[string]bool)
		if err := addHash(hashes, cid); err != nil {
			return err
		}
		for hash := range hashes {
			if stored[hash] {
				return fmt.Errorf("the edge has %s, number %d of %v", cid, i, cids)
			}
		}
	}
	return nil
}

// writeNear checks that writes on a storing member neither ask the edge nor send it blocks.
func (c edgeCluster) writeNear(t *testing.T, routes []edgeRoute) {
	logged := len(c.edge.log(t))
	var roots []string
	for i, route := range routes {
		root, err := route.write(c.stores[0], testkit.Noise(uint64(4620+i), 1<<10))
		if err != nil {
			t.Errorf("%s: %v", route.name, err)
			continue
		}
		roots = append(roots, root)
	}
	c.must(c.edge.Allocations()) // it has applied the writes now
	if err := c.noneOnEdge(roots); err != nil {
		t.Error(err)
	}
	for line := range strings.Lines(c.edge.log(t)[logged:]) {
		if strings.Contains(line, "asked to hold") || strings.Contains(line, "asked for the status") {
			t.Fatalf("the edge was %s", line)
		}
	}
}

// writeThrough checks that the storing members hold what the edge has acknowledged, and that the
// edge serves it without keeping it.
func (c edgeCluster) writeThrough(t *testing.T, routes []edgeRoute) {
	var roots []string
	contents := make(map[string][]byte)
	for i, route := range routes {
		content := testkit.Noise(uint64(4650+i), 300<<10)
		root, err := route.write(c.edge, content)
		if err != nil {
			t.Fatalf("%s: %v", route.name, err)
		}
		for _, p := range c.stores {
			if err := p.hasDAG(root); err != nil {
				t.Errorf("%s is acknowledged, but %v", route.name, err)
			}
		}
		if err := c.checkRemote(root); err != nil && !route.unpinned {
			t.Errorf("%s: %v", route.name, err)
		}
		roots = append(roots, root)
		contents[root] = content
	}
	c.awaitGoneFromEdge(t, roots...)
	for i, root := range roots {
		got, err := c.edge.Fetch("/ipfs/" + root + routes[i].path)
		if err != nil || !bytes.Equal(got, contents[root]) {
			t.Errorf("%s: the edge serves %d bytes, %v", routes[i].name, len(got), err)
		}
	}
	if got, err := c.edge.ReadFile("/before"); err != nil || len(got) != 300<<10 {
		t.Errorf("the edge reads %d bytes of a file, %v", len(got), err)
	}
}

// checkRemote returns nil if all members say that only the storing members hold a pin.
func (c edgeCluster) checkRemote(root string) error {
	for _, path := range []string{"/pins/" + root, "/pins/" + root + "?local=true"} {
		var info clusterapi.GlobalPinInfo
		if err := c.edge.get(path, &info); err != nil {
			return err
		}
		if got := info.PeerMap[c.edge.ID].Status; got != clusterapi.TrackerStatusRemote {
			return fmt.Errorf("%s has the status %s on the edge", path, got)
		}
		if slices.Contains(clusterapi.PeersToStrings(info.Allocations), c.edge.ID) {
			return fmt.Errorf("%s names the edge as a holder", path)
		}
	}
	return c.stores[1].PinnedOn(root, len(c.stores))
}

func (c edgeCluster) expectRefusals(t *testing.T) {
	for query, want := range map[string]string{
		"replication=1&user-allocations=" + c.edge.ID: "is an edge",
		"user-allocations=" + c.edge.ID:               "is an edge",
		"replication=3":                               "2 peers that store pins",
	} {
		for _, p := range []*Peer{c.stores[0], c.edge} {
			_, pinned := p.Do(http.MethodPost, "/pins/"+missingCID+"?"+query)
			for _, err := range []error{pinned, p.restAdd(query, []byte("refused"))} {
				if !isStatus(err, http.StatusBadRequest) || !strings.Contains(err.Error(), want) {
					t.Errorf("%s through %s: %v, want 400 with %q", query, p.Name, err, want)
				}
			}
		}
	}
}

// expectTotals checks that the edge's disk and node are not offered as the cluster's.
func (c edgeCluster) expectTotals(t *testing.T) {
	limitStorage(t, "5MB", c.edge)
	var stat struct{ StorageMax uint64 }
	answer, err := c.edge.RPC("repo/stat", "size-only=true")
	if err == nil {
		err = json.Unmarshal([]byte(answer), &stat)
	}
	if err != nil || stat.StorageMax < 100<<20 {
		t.Errorf("the cluster has room for %d bytes, %v; want that of the storing members",
			stat.StorageMax, err)
	}
	var node struct{ IPFS struct{ ID string } }
	c.must(nil, c.edge.get("/id", &node))
	request, err := c.edge.RequestPin(c.everywhere, "delegates")
	if err != nil || len(request.Delegates) == 0 ||
		strings.Contains(strings.Join(request.Delegates, " "), node.IPFS.ID) {
		t.Errorf("the delegates are %v, %v; want only storing members", request.Delegates, err)
	}
}

// expectBoundedCache reads more through the edge than fits on its disk.
func (c edgeCluster) expectBoundedCache(t *testing.T) {
	for i := range uint64(4) {
		content := testkit.Noise(4680+i, 2<<20)
		root := c.add(c.stores[0], content, "")
		if got, err := c.edge.Fetch("/ipfs/" + root); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("the edge serves %d bytes, %v", len(got), err)
		}
	}
	Eventually(t, time.Minute, func() error {
		var stat struct{ RepoSize, StorageMax uint64 }
		answer, err := c.edge.NodeRPC("repo/stat", "size-only=true")
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(answer), &stat); err != nil {
			return err
		}
		if stat.RepoSize > 5e6 {
			return fmt.Errorf("the edge stores %d bytes, beyond its limit", stat.RepoSize)
		}
		return nil
	})
}
