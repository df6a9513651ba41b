package itest

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A file written through the balancer is read at once through it, on whichever peer.
func testFilesThroughBalancer(t *testing.T, c *Cluster) {
	balancer := c.Balance()
	pairs := testkit.Scaled(40, 1000)
	writeThenRead := roundTrip{"files", func(w, r *Peer, label string) error {
		if err := w.WriteFile("/pairs/"+label, []byte(label)); err != nil {
			return err
		}
		return steps(
			func() error { return r.reads(label, "files/read", "/pairs/"+label) },
			func() error { return r.reads(label, "files/ls", "/pairs") },
		)
	}}
	began := time.Now()
	if err := repeat(writeThenRead, []*Peer{balancer}, 4, pairs); err != nil {
		t.Error(err)
	}
	t.Logf("%d files written and read in %s", pairs, time.Since(began))
	for _, p := range c.Peers {
		list, err := p.RPC("files/ls", "/pairs")
		if n := strings.Count(list, `"Name"`); err != nil || n != pairs {
			t.Errorf("%s lists %d files, want %d: %v", p.Name, n, pairs, err)
		}
	}
	Eventually(t, 30*time.Second, c.checkFilesHeld)
}

// A change through one peer is visible at once through the others, also with flush=false.
func testFilesAreOneFileSystem(t *testing.T, c *Cluster) {
	for i, p := range c.Peers {
		q := c.Peers[(i+1)%3]
		r := c.Peers[(i+2)%3]
		dir := fmt.Sprintf("/of-%s", p.Name)
		for _, step := range []func() error{
			func() error { _, err := p.RPC("files/mkdir", dir, "flush=false"); return err },
			func() error { return q.reads(`"Entries":null`, "files/ls", dir) },
			func() error { return q.WriteFile(dir+"/f", []byte("one")) },
			func() error { return r.reads("one", "files/read", dir+"/f") },
			func() error { _, err := r.RPC("files/cp", dir+"/f", dir+"/g"); return err },
			func() error { return p.reads("one", "files/read", dir+"/g") },
			func() error {
				_, err := p.Upload("add?pin=false&to-files="+dir+"/added", []byte("added"))
				return err
			},
			func() error { return q.reads("added", "files/read", dir+"/added") },
			func() error { _, err := q.RPC("files/mv", dir+"/added", dir+"/moved"); return err },
			func() error { return r.reads("moved", "files/ls", dir) },
			func() error { _, err := r.RPC("files/rm", dir+"/g"); return err },
		} {
			if err := step(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := p.ReadFile(dir + "/g"); !refusedFile(err, "file does not exist") {
			t.Errorf("removed file through %s: %v, want file does not exist", p.Name, err)
		}
	}
	Eventually(t, 30*time.Second, c.checkFilesHeld)
}

// Garbage collections on all peers spare the blocks of files, while these are written and after
// restarts.
func TestCollectionsSpareFiles(t *testing.T) {
	t.Parallel()
	c := Start(t)
	contents := make(map[string][]byte)
	var mu sync.Mutex
	collectors := startCollecting(t, c.Peers...)
	var writers sync.WaitGroup
	for i, p := range c.Peers {
		writers.Go(func() {
			for n := range testkit.Scaled(9, 150) {
				content := testkit.Noise(uint64(1000*i+n), 1+n*40_000)
				path := fmt.Sprintf("/kept/%s/%d", p.Name, n)
				var err error
				if n%3 == 0 {
					_, err = p.Upload(fmt.Sprintf("add?pin=false&cid-version=1&to-files=/%s-%d", p.Name,
						n), content)
					path = fmt.Sprintf("/%s-%d", p.Name, n)
				} else {
					err = p.WriteFile(path, content)
				}
				if err != nil {
					t.Errorf("write %s: %v", path, err)
					return
				}
				mu.Lock()
				contents[path] = content
				mu.Unlock()
			}
		})
	}
	writers.Wait()
	collectors.stop()
	check := func() {
		t.Helper()
		Eventually(t, time.Minute, c.checkFilesHeld)
		for _, p := range c.Peers {
			if err := p.collect(); err != nil {
				t.Error(err)
			}
		}
		if err := c.checkFilesHeld(); err != nil {
			t.Errorf("after a garbage collection: %v", err)
		}
		for path, content := range contents {
			for _, p := range c.Peers {
				if got, err := p.ReadFile(path); err != nil || !bytes.Equal([]byte(got), content) {
					t.Errorf("%s through %s: %d bytes, %v, want %d", path, p.Name, len(got), err, len(content))
				}
			}
		}
	}
	check()
	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers...)
	check()
}

// A restarted peer fetches the files that were written meanwhile, even if it first collects
// garbage.
func TestPeerCatchesUpWithFiles(t *testing.T) {
	t.Parallel()
	c := Start(t)
	away := c.Others(c.Leader())[0]
	c.Kill(away)
	for n := range 5 {
		if err := c.Others(away)[n%2].WriteFile(fmt.Sprintf("/away/%d", n),
			testkit.Noise(uint64(n), 600_000)); err != nil {
			t.Fatal(err)
		}
	}
	c.RestartReady(away)
	if err := away.collect(); err != nil {
		t.Error(err)
	}
	Eventually(t, time.Minute, c.checkFilesHeld)
}

// files/ls of a large directory does not slow down later commands.
func testLongListOfManyFiles(t *testing.T, c *Cluster) {
	entries := testkit.Scaled(1000, 10_000)
	dir := t.TempDir()
	for n := range entries {
		testkit.WriteFile(t, fmt.Sprintf("%s/%d", dir, n), fmt.Append(nil, n))
	}
	cid := lastLine(IPFS(t, "--api", Multiaddr(c.Peers[0].API), "add", "-r", "-Q", "--pin=false", dir))
	c.must(c.Peers[1].RPC("files/cp", "/ipfs/"+cid, "/many"))
	for _, p := range c.Peers {
		list, err := p.RPC("files/ls", "/many", "long=true")
		if n := strings.Count(list, `"Name"`); err != nil || n != entries {
			t.Errorf("files/ls on %s: %d entries, %v, want %d", p.Name, n, err, entries)
		}
		began := time.Now()
		if _, err := p.RPC("files/stat", "/"); err != nil {
			t.Error(err)
		}
		c.expectWithin("files/stat after a long files/ls", began, TimeLimit(3*time.Second))
	}
}
