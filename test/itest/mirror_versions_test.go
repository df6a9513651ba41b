package itest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// growingMirror is a half mirror of 40 folders, in a cluster with two copies.
type growingMirror struct {
	*Cluster
	origin *Peer
	tree   map[string][]byte
	root   string
}

// A mirror of the previous release follows a growing archive under leaders of both releases, and
// with holders of both.
func TestMirrorGrowsAcrossReleases(t *testing.T) {
	t.Parallel()
	origins := Start(t, "--peers", "1")
	m := growingMirror{origin: origins.Peers[0], tree: make(map[string][]byte)}
	m.Cluster = StartRelease(t, releases.Previous, "--config", settingsFile(t, fmt.Sprintf(
		"cluster: {replication_min: 2, replication_max: 2}\nfetch.gateways: [%q]\n", m.origin.Gateway)))
	Eventually(t, time.Minute, func() error { // a new cluster first records its release
		_, err := m.Peers[0].post("/mirrors", `{"name": "m", "max": "1900KB", "part": "1/2", "source": "`+
			m.grow("text", 90_000)+`"}`)
		return err
	})
	m.expectHalf("at first")

	first := m.Leader()
	for _, p := range m.Others(first) {
		m.switchTo(p, "")
	}
	m.handOver(first, Previous(t))
	before := m.holders()
	m.grow("first note", 10)
	m.expectHalf("under a new leader, with an old holder")
	for name, holders := range m.holders() {
		if before[name] != "" && before[name] != holders {
			t.Errorf("%s has moved from %s to %s", name, before[name], holders)
		}
	}

	renewed := m.claimed()
	for _, p := range m.Others(first) {
		m.switchTo(p, Previous(t))
	}
	m.expectHalf("after the rollback")
	kept := m.claimed()
	if maps.DeleteFunc(renewed, func(cid string, _ bool) bool { return kept[cid] }); len(renewed) > 0 {
		t.Errorf("the old leader has removed %v", renewed)
	}
	m.grow("second note", 10)
	m.expectHalf("under an old leader")

	for _, p := range m.Peers {
		m.switchTo(p, "")
	}
	m.expectHalf("after the second upgrade")
	origins.Stop(m.origin)
	m.expectTwoCopies()
	origins.RestartReady(m.origin)
}

// grow adds a file to each folder, and returns the new root.
func (m *growingMirror) grow(name string, size int) string {
	for i := range 40 {
		m.tree[fmt.Sprint(i, "/", name)] = testkit.RandomBytes(size)
	}
	var err error
	m.root, err = m.origin.AddTree(m.tree)
	testkit.Must(m.t, err)
	return m.root
}

// handOver restarts a peer until another one leads.
func (m *growingMirror) handOver(p *Peer, program string) {
	for m.Leader() == p {
		m.switchTo(p, program)
	}
}

func (m *growingMirror) refresh() (got api.Mirror) {
	m.shell().must("mirrors", "set", "m", "--source", m.root)
	Eventually(m.t, time.Minute, func() error {
		got = api.Mirror{}
		if err := m.Peers[0].get("/mirrors/m", &got); err != nil || got.State != api.MirrorFull {
			return fmt.Errorf("the mirror is %+v (%v)", got, err)
		}
		return nil
	})
	return got
}

func (m *growingMirror) expectHalf(when string) {
	if got := m.refresh(); got.Held.Bytes < 40*90_000*45/100 ||
		got.Held.Bytes+got.Dropped.Bytes > got.Max {
		m.t.Fatalf("%s the mirror is %+v", when, got)
	}
}

func (m *growingMirror) claimed() map[string]bool {
	pins, err := m.Leader().Allocations()
	testkit.Must(m.t, err)
	cids := make(map[string]bool)
	for cid := range pins {
		cids[cid] = true
	}
	return cids
}

// holders returns the holders of the recursive pins, by name.
func (m *growingMirror) holders() map[string]string {
	all := make(map[string]string)
	for cid := range m.claimed() {
		pin, err := m.Peers[0].Allocation(cid)
		if testkit.Must(m.t, err); pin.MaxDepth != 0 {
			all[pin.Name] = fmt.Sprint(slices.Sorted(slices.Values(pin.Allocations)))
		}
	}
	return all
}

// expectTwoCopies reads the first folders by the current root, after a collection.
func (m *growingMirror) expectTwoCopies() {
	for _, p := range m.Peers {
		testkit.Must(m.t, p.collect())
	}
	for cid := range m.claimed() {
		Eventually(m.t, time.Minute, func() error { return m.Peers[0].PinnedOn(cid, 2) })
	}
	m.Stop(m.Peers[0])
	for i := 10; i < 20; i++ {
		for _, name := range []string{"text", "first note", "second note"} {
			path := fmt.Sprint(i, "/", name)
			got, err := m.Peers[1].Fetch("/ipfs/" + m.root + "/" + path)
			if err != nil || string(got) != string(m.tree[path]) {
				m.t.Fatalf("%s has %d bytes: %v", path, len(got), err)
			}
		}
	}
	m.RestartReady(m.Peers[0])
}
