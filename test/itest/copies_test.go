package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// startTwoCopies starts five peers that keep two copies of each pin.
func startTwoCopies(t *testing.T, repinAfter string) *Cluster {
	t.Helper()
	c := Start(t, "--peers", "5", "--config", settingsFile(t,
		"cluster: {replication_min: 2, replication_max: 2, repin_after: "+repinAfter+"}\n"))
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.knowsFreeSpace(5, 0) })
	}
	return c
}

// knowsFreeSpace returns nil if the peer knows so many members with free space, and so many
// without.
func (p *Peer) knowsFreeSpace(with, without int) error {
	var metrics []clusterapi.Metric
	if err := p.get("/monitor/metrics/freespace", &metrics); err != nil {
		return err
	}
	all := len(metrics)
	full := len(slices.DeleteFunc(metrics, func(m clusterapi.Metric) bool { return m.Value != "0" }))
	if all-full != with || full != without {
		return fmt.Errorf("%s knows %d members with room and %d without", p.Name, all-full, full)
	}
	return nil
}

// addOn adds content that the given peers hold, as if the cluster had chosen them.
func (c *Cluster) addOn(content []byte, holders ...*Peer) string {
	c.t.Helper()
	cid := holders[0].mustAdd(c.t, content, "pin=false")
	var ids []string
	for _, p := range holders {
		ids = append(ids, p.ID)
	}
	pin := fmt.Sprintf("/pins/%s?replication=%d", cid, len(holders))
	c.must(holders[0].Do(http.MethodPost, pin+"&user-allocations="+strings.Join(ids, ",")))
	c.must(holders[0].Do(http.MethodPost, pin))
	c.Acked(cid)
	Eventually(c.t, time.Minute, func() error { return holders[0].PinnedOn(cid, len(holders)) })
	return cid
}

// assignedTo counts the given peers among the holders of a pin.
func (c *Cluster) assignedTo(cid string, peers ...*Peer) (n int, err error) {
	pin, err := c.Peers[0].Allocation(cid)
	for _, p := range peers {
		if slices.Contains(clusterapi.PeersToStrings(pin.Allocations), p.ID) {
			n++
		}
	}
	return n, err
}

// limitStorage changes storage.max of running peers.
func limitStorage(t *testing.T, size string, peers ...*Peer) {
	t.Helper()
	for _, p := range peers {
		reload(t, p, "storage.max", func(s map[string]any) { set(s, "storage", "max", size) })
	}
}

// awaitCopiesAlert waits until the overview has the alert about too few copies, or no longer has
// it.
func (c *Cluster) awaitCopiesAlert(want bool) {
	c.t.Helper()
	Eventually(c.t, 2*time.Minute, func() error {
		var o api.Overview
		if err := c.Peers[0].get("/overview", &o); err != nil {
			return err
		}
		got := slices.ContainsFunc(o.Alerts, func(a api.Alert) bool { return a.Kind == "copies" })
		if o.Copies == nil || got != want {
			return fmt.Errorf("the copies are %+v and the alerts %+v", o.Copies, o.Alerts)
		}
		return nil
	})
}

// No change of a pin takes it from holders that have it, just because they are full.
func TestFullHoldersKeepTheirPins(t *testing.T) {
	t.Parallel()
	c := startTwoCopies(t, "30m")
	asked, full := c.Peers[0], c.Peers[3:]
	content := testkit.Noise(4401, 2<<20)
	cid := c.addOn(content, full...)
	limitStorage(t, "1MB", full...)
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.knowsFreeSpace(3, 2) })
	}
	var request PinRequest
	for _, change := range []struct {
		name string
		do   func() (any, error)
	}{
		{"a new name", func() (any, error) { return asked.Do(http.MethodPost, "/pins/"+cid+"?name=n") }},
		{"pin add", func() (any, error) { return asked.RPC("pin/add", cid) }},
		{"pin add through a holder", func() (any, error) { return full[0].RPC("pin/add", cid) }},
		{"the same upload", func() (any, error) { return asked.Add(content, "") }},
		{"a second claim", func() (_ any, err error) {
			request, err = asked.RequestPin(cid, "second")
			return nil, err
		}},
		{"its removal", func() (any, error) { return nil, asked.DeleteRequest(request.RequestID) }},
	} {
		c.must(change.do())
		if n, err := c.assignedTo(cid, full...); err != nil || n != 2 {
			t.Fatalf("after %s, %d of the two full peers are holders, %v", change.name, n, err)
		}
	}
}

// Both holders of a pin stay away until it has two others, which then become full. Their copies
// survive their return, a collection and a drain, until the others have space.
func TestOnlyCopiesStayUntilOthersHaveThem(t *testing.T) {
	t.Parallel()
	c := startTwoCopies(t, "2s")
	stay, away := c.Peers[:3], c.Peers[3:]
	content := testkit.Noise(4402, 4<<20)
	cid := c.addOn(content, away...)
	c.awaitCopiesAlert(false)
	c.KillAll(away...)
	Eventually(t, time.Minute, func() error {
		if n, err := c.assignedTo(cid, stay...); err != nil || n != 2 {
			return fmt.Errorf("the pin has %d new holders, %v", n, err)
		}
		return nil
	})
	limitStorage(t, "3MB", stay...)
	u := c.shell()
	u.must("peers", "drain", "--wait=false", away[0].ID, away[1].ID)
	// A power cut may cost the local pins.
	if err := os.RemoveAll(filepath.Join(away[1].dir, "data", "ipfs", "underlay-pins")); err != nil {
		t.Fatal(err)
	}
	c.RestartReady(away...)
	for _, p := range away {
		Eventually(t, time.Minute, p.collect)
		if err := p.hasDAG(cid); err != nil {
			t.Fatalf("%s has dropped a copy that no holder has: %v", p.Name, err)
		}
	}
	if got := u.run("", "peers", "rm", away[0].Name); got.code == 0 ||
		!strings.Contains(got.stderr, "room") {
		t.Fatalf("peers rm while the others lack room: %+v", got)
	}

	limitStorage(t, "1GB", stay...)
	c.must(stay[0].Do(http.MethodPost, "/pins/"+cid+"/recover"))
	u.must("peers", "drain", away[0].Name, away[1].Name)
	Eventually(t, 2*time.Minute, func() error { return stay[0].PinnedOn(cid, 2) })
	c.awaitCopiesAlert(false)
	for _, p := range away {
		Eventually(t, time.Minute, func() error {
			if err := p.collect(); err != nil || p.hasDAG(cid) == nil {
				return fmt.Errorf("%s keeps its surplus copy after a collection, %v", p.Name, err)
			}
			return nil
		})
	}
	if got, err := away[0].Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d of %d bytes, %v", len(got), len(content), err)
	}
}

// A member with the last copy of a pin is removed only by force, also when it is stopped, or two
// removals rely on each other's copies. Its pins get other holders, although repin_after is off.
func TestRemovalSparesTheLastCopy(t *testing.T) {
	t.Parallel()
	c := startTwoCopies(t, "0s")
	asked, pair := c.Peers[0], c.Peers[3:]
	single := c.addOn([]byte("one copy"), c.Peers[2])
	if _, err := asked.Do(http.MethodDelete, "/peers/"+c.Peers[2].ID); !isStatus(err, 409) ||
		!strings.Contains(err.Error(), single) {
		t.Fatalf("the removal of the only holder: %v, want a 409 that names its pin", err)
	}
	c.refusesStoppedHolder(asked, c.Peers[2], single)

	double := c.addOn(testkit.Noise(4403, 2<<20), pair...)
	limitStorage(t, "1MB", c.Peers[:3]...) // nobody can make a third copy
	errs := make([]error, len(pair))
	var removals sync.WaitGroup
	for i, p := range pair {
		removals.Go(func() { _, errs[i] = c.Peers[i].Do(http.MethodDelete, "/peers/"+p.ID) })
	}
	removals.Wait()
	if !isStatus(errs[0], 409) && !isStatus(errs[1], 409) {
		t.Fatalf("the removals of both holders: %v, want a 409", errs)
	}
	leaving := pair[0]
	if errs[1] == nil {
		leaving = pair[1]
	}
	c.must(asked.Do(http.MethodDelete, "/peers/"+leaving.ID))
	c.KillAll(leaving)
	limitStorage(t, "1GB", c.Peers[:3]...)
	Eventually(t, 2*time.Minute, func() error {
		if _, err := asked.Do(http.MethodPost, "/pins/"+double+"/recover"); err != nil {
			return err
		}
		return asked.PinnedOn(double, 2)
	})

	c.shell().must("peers", "rm", "--force", c.Peers[2].Name)
	c.KillAll(c.Peers[2])
}

// The response to a change of the default has the new number, through a follower too.
func testChangeOfCopiesIsShownAtOnce(t *testing.T, c *Cluster) {
	u := c.shell()
	for i := range 6 {
		p, want := c.Peers[i%3], []string{"2", "all"}[i%2]
		if got := u.must("copies", want, "--quiet", "--api", p.API); strings.TrimSpace(got) != want {
			t.Errorf("copies %s through %s prints %q", want, p.Name, got)
		}
	}
}

// A follower's next request sees the start or the end of a drain that it has just acknowledged.
func testDrainCountsAtOnce(t *testing.T, c *Cluster) {
	for i := range 12 {
		p, draining := c.Peers[i%3], i%2 == 0
		c.must(p.Do([]string{http.MethodPost, http.MethodDelete}[i%2],
			p.API+"/peers/"+c.Peers[0].ID+"/drain"))
		_, err := p.send(http.MethodPost, p.API+"/replication",
			strings.NewReader(`{"copies":{"min":3,"max":3}}`), "application/json")
		if (err != nil) != draining {
			t.Errorf("three copies through %s, with draining %v: %v", p.Name, draining, err)
		}
	}
}
