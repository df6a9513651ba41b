package itest

import (
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// This file has the rows of BenchmarkOldCluster that need other settings, or a load.

// measureNearlyFull measures after the first searches for garbage, whose pauses grow to an hour.
func (m *scaleMeter) measureNearlyFull() {
	var o api.Overview
	m.must(nil, m.first.get("/overview", &o))
	m.restartWith(fmt.Sprintf("--storage-max=%dKB", o.Peers[0].Disk.Used/970))
	removeFor := func(seconds int) {
		for range seconds / 2 {
			m.must(m.first.Do(http.MethodDelete, "/pins/"+numberedBlock(m.removed).Cid().String()))
			m.removed++
			syncs.Sleep(m.t.Context(), 2*time.Second)
		}
	}
	m.awaitHeld(m.first)
	removeFor(20)
	m.print("97 % full, one removal every 2 s: % of a core",
		m.shareOfCore(m.first, func() { removeFor(100) }))
	m.restartWith()
	m.awaitRest(m.first)
}

func (m *scaleMeter) bytesBelow(dir string) (bytes float64) {
	m.must(nil, filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && !info.IsDir() {
			bytes += float64(info.Size())
		}
		return err
	}))
	return bytes
}

// newestSnapshot returns the file and the log index of the first peer's latest snapshot.
func (m *scaleMeter) newestSnapshot() (file string, index float64) {
	found, err := filepath.Glob(filepath.Join(m.first.dir, "data/cluster/snapshots/*.snap"))
	m.must(nil, err)
	for _, name := range found {
		at, err := strconv.ParseFloat(strings.Split(filepath.Base(name), "-")[1], 64)
		if m.must(nil, err); at > index {
			file, index = name, at
		}
	}
	return file, index
}

// awaitSnapshot returns the file and the log index of the first peer's next snapshot.
func (m *scaleMeter) awaitSnapshot() (file string, index float64) {
	file, before := m.newestSnapshot()
	for index = before; index == before && syncs.Sleep(m.t.Context(), 100*time.Millisecond); {
		file, index = m.newestSnapshot()
	}
	return file, index
}

// measureSnapshots lets eight clients rename pins for two snapshots. The first does not count,
// because the large entries of the load have brought it forward.
func (m *scaleMeter) measureSnapshots() {
	lastIndex := func() float64 { return m.metric(m.first, "underlay_raft_last_index") }
	var writes atomic.Int64
	var done atomic.Bool
	var clients errgroup.Group
	for range 8 {
		clients.Go(func() (err error) {
			for err == nil && !done.Load() {
				n := int(writes.Add(1))
				_, err = m.first.Do(http.MethodPost, fmt.Sprintf("/pins/%s?name=files/%024d.jpg",
					numberedBlock(m.pins-1-n%1000).Cid(), n))
			}
			return err
		})
	}
	_, earlier := m.awaitSnapshot()
	began, writesBefore := lastIndex(), writes.Load()
	file, later := m.awaitSnapshot()
	done.Store(true)
	m.must(nil, clients.Wait())
	writesPerEntry := float64(writes.Load()-writesBefore) / (lastIndex() - began)
	m.print("snapshot bytes for each write", m.bytesBelow(file)/(later-earlier)/writesPerEntry)
}

// measureBackup uses a new peer with a fiftieth as many objects, because uploads are slow.
func (m *scaleMeter) measureBackup() {
	c, objects, to := newLargeCluster(m.t, m.program), m.pins/50, m.t.TempDir()
	p, addr := c.first, freeAddress(m.t)
	c.Stop(p)
	p.S3, p.flags = "http://"+addr, []string{"--s3-listen=" + addr, "--s3-buckets=private",
		"--backup-to=" + to, "--backup-every=0s"}
	c.start(p)
	w := &costWork{Cluster: c.Cluster}
	p.postFor(m.t, "/access/s3keys", `{"kind": "on-ipfs"}`, &w.key)
	m.must(nil, w.s3(p, "PUT /media", nil))
	var uploads errgroup.Group
	uploads.SetLimit(32)
	for n := range objects {
		block := numberedBlock(n)
		key := fmt.Sprintf("PUT /media/files/%s.jpg", block.Cid().String()[8:32])
		uploads.Go(func() error { return w.s3(p, key, block.RawData()) })
	}
	m.must(nil, uploads.Wait())
	c.user.must("--api", p.API, "backup")
	before := m.bytesBelow(to)
	c.user.must("--api", p.API, "backup")
	m.print("a backup without a change: bytes for each private object",
		(m.bytesBelow(to)-before)/float64(objects))
	c.Stop(p)
}

// liveHeapMiB adds up the samples of a heap profile, as pprof does. The profile's HeapAlloc would
// include the garbage that a busy peer has made since the collection.
func (m *scaleMeter) liveHeapMiB() (sum float64) {
	profile, err := m.first.Do(http.MethodGet, m.first.API+"/debug/pprof/heap?gc=1&debug=1")
	m.must(nil, err)
	const bytesPerSample = 512 << 10 // Go's default
	for line := range strings.Lines(string(profile)) {
		var objects, bytes float64
		if _, err := fmt.Sscanf(line, "%g: %g [", &objects, &bytes); err == nil && objects > 0 {
			sum += bytes / (1 - math.Exp(-bytes/objects/bytesPerSample))
		}
	}
	return sum / (1 << 20)
}

// measureHeap samples the heap from the publication of a list until the peer rests. No server of
// the DHT is reachable, so all announcements stay late.
func (m *scaleMeter) measureHeap() {
	m.restartWith("--public-network=true")
	m.awaitHeld(m.first)
	var most float64
	var done atomic.Bool
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for !done.Load() && syncs.Sleep(m.t.Context(), 5*time.Second) {
			most = max(most, m.liveHeapMiB())
		}
	})
	m.user.must("--api", m.first.API, "publish", "--pins", "archive")
	syncs.Sleep(m.t.Context(), time.Minute)
	done.Store(true)
	sampling.Wait()
	m.print("announcements and a published list: most live heap, MiB", most)
	m.user.must("--api", m.first.API, "names", "rm", "archive")
	m.Stop(m.first)
	m.first.flags = nil
	m.start(m.first)
	m.awaitRest(m.first)
}

// limitProcessor moves a peer into a control group with 0.4 of a core, as a t3.medium without
// credits has. The group's weight gives it that share on a busy machine too.
func (m *scaleMeter) limitProcessor(p *Peer) {
	parent, files := "/sys/fs/cgroup", map[string]string{"cpu.max": "40000", "cpu.weight": "10000"}
	if _, err := os.Stat(parent + "/cpu/cpu.shares"); err == nil { // version 1
		parent += "/cpu"
		files = map[string]string{"cpu.cfs_quota_us": "40000", "cpu.shares": "100000"}
	}
	group, err := os.MkdirTemp(parent, "underlay-test-")
	m.must(nil, err)
	m.t.Cleanup(func() {
		if p.running {
			m.Kill(p)
		}
		Eventually(m.t, time.Minute, func() error { return os.Remove(group) })
	})
	files["cgroup.procs"] = strconv.Itoa(p.PID)
	for name, value := range files {
		m.must(nil, os.WriteFile(filepath.Join(group, name), []byte(value), 0o600))
	}
}

// p99OfAdds sends ten adds a second for two minutes, even if earlier ones still wait.
func (m *scaleMeter) p99OfAdds() (ms float64) {
	times := make([]float64, 1200)
	var adds errgroup.Group
	for n := range times {
		adds.Go(func() (err error) {
			content := testkit.RandomBytes(100)
			times[n] = secondsOf(func() { _, err = m.first.Add(content, "cid-version=1") })
			return err
		})
		syncs.Sleep(m.t.Context(), 100*time.Millisecond)
	}
	m.must(nil, adds.Wait())
	slices.Sort(times)
	return 1000 * times[len(times)*99/100]
}

// measureUnavailable adds two peers, and then a twentieth as many pins without content.
func (m *scaleMeter) measureUnavailable() {
	m.join("second")
	m.join("third")
	for _, p := range m.Peers {
		m.awaitRest(p)
	}
	for _, p := range m.Peers {
		m.limitProcessor(p)
	}
	term := func() uint64 {
		var o api.Overview
		m.must(nil, m.first.get("/overview", &o))
		return o.Term
	}
	m.print("three peers on 0.4 of a core: p99 of an add, ms", m.p99OfAdds())
	before := term()
	m.print("  pinning 5 % unavailable pins, until all peers are half idle: s", secondsOf(func() {
		m.pinEach(m.pins/20, func(n int) string { return missingCIDOf(fmt.Sprint(n)) })
		for _, p := range m.Peers {
			m.awaitBelow(p, 20)
		}
	}))
	m.print("  with those: p99 of an add, ms", m.p99OfAdds())
	m.print("  with those: % of a core at rest",
		m.shareOfCore(m.first, func() { syncs.Sleep(m.t.Context(), time.Minute) }))
	memory, err := m.first.Memory()
	m.must(nil, err)
	m.print("  with those: resident MiB", float64(memory["resident"])/1024)
	m.measureSmallJobs("  with those: ")
	m.print("  elections since their pinning began", float64(term()-before))
}
