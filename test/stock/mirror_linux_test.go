package stock

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// inNetwork runs a long subtest in its own network. A node behind a NAT needs four servers of the
// DHT to learn its address and to choose relays.
func inNetwork(t *testing.T, name string, test func(*imitation)) {
	if !testkit.FaultMode() {
		t.Skip("make fault runs this test")
	}
	t.Run(name, func(t *testing.T) {
		if n := imitate(t); n != nil {
			n.startDHT(5)
			test(n)
		}
	})
}

// TestMirrorLimit mirrors a quarter of a root on a stock kubo.
func TestMirrorLimit(t *testing.T) {
	size := shrunk(t, gib)
	for name, add := range map[string]func(*machine) string{
		"one_file":        func(m *machine) string { return m.addLarge(size, 1) },
		"many_files":      func(m *machine) string { return m.addLarge(size, 100) },
		"sizes_too_small": func(m *machine) string { return m.addClaiming(size, 1) },
		"sizes_too_large": func(m *machine) string { return m.addClaiming(size, 1<<40) },
	} {
		inNetwork(t, name, func(im *imitation) {
			origin, p := im.kuboOrigin(), im.homeCluster(1)[0]
			source, peak := origin.publishRoot(add(origin)), p.watchDisk()
			for range 2 { // a refresh must not fetch the rest
				p.startMirror(source, size/4)
				p.expectFull(size/4, peak)
			}
		})
	}
	// After the crash the mirror has the only announced block, and no connection to the origin.
	inNetwork(t, "restart", func(n *imitation) {
		origin, p := n.kuboOrigin(), n.homeCluster(1)[0]
		source, peak := origin.publishRoot(origin.addLarge(size, 100)), p.watchDisk()
		p.startMirror(source, size/16)
		p.awaitMirror(api.MirrorFull)
		n.shell(fmt.Sprintf("nft add rule ip net wall iifname %s drop", origin.name))
		p.startMirror(source, size/4)
		p.run.Kill()
		origin.hangUp()
		n.reconnect()
		p.start()
		p.expectFull(size/4, peak)
	})
}

// TestMirrorAmongOthers starts volunteers in turn. The earlier ones announce the root too, but only
// the origin has the next part.
func TestMirrorAmongOthers(t *testing.T) {
	inNetwork(t, "volunteers", func(im *imitation) {
		const parts, partSize = 20, 16 * mib // Bitswap asks only ten providers
		origin := im.kuboOrigin()
		root := origin.addLarge(parts*partSize, parts*40)
		source := origin.publishRoot(root)
		for part := 1; part <= parts; part++ {
			v := im.volunteer(source, part, parts, partSize)
			v.awaitMirror(api.MirrorFull)
			id := v.id()
			im.awaitLong("the announcement of "+v.name, func() bool {
				return slices.Contains(im.providers(root+"&num-providers=100"), id)
			})
		}
	})
}

// expectFull waits until the mirror is full, and compares the peer's blocks with the limit.
func (m *machine) expectFull(limit int, diskPeak func() int) {
	m.t.Helper()
	m.awaitMirror(api.MirrorFull)
	percent := func(bytes int) float64 { return 100 * float64(bytes) / float64(limit) }
	pinned, disk := percent(m.pinnedBytes()), percent(diskPeak())
	m.t.Logf("of the limit: %.1f %% pinned, %.1f %% on disk at the peak, %.1f %% received", pinned,
		disk, percent(m.bytesReceived()))
	if pinned < 90 || pinned > 100 {
		m.t.Errorf("got %.1f %% of the limit pinned, want 90 to 100", pinned)
	}
	if disk > 115 { // with the databases, and the blocks of a piece that did not fit
		m.t.Errorf("the data directory has grown by %.1f %% of the limit, want at most 115", disk)
	}
}

// TestMirrorSpreads mirrors a root that is larger than each of five peers.
func TestMirrorSpreads(t *testing.T) {
	for name, files := range map[string]int{"one_file": 1, "many_files": 100} {
		inNetwork(t, name, func(im *imitation) {
			size, origin := shrunk(im.t, gib), im.kuboOrigin()
			peers := im.homeCluster(5, "--storage-max", fmt.Sprint(shrunk(im.t, 700), "MiB"),
				"--cluster-replication-min=2", "--cluster-replication-max=2")
			root := origin.addLarge(size, files)
			want := origin.digest(root, files)
			peers[0].must("mirror", "--no-wait", origin.publishRoot(root))
			peers[0].awaitMirror(api.MirrorComplete)
			for _, p := range peers {
				p.awaitSettled()
			}
			im.t.Logf("the origin has sent %d MiB", origin.number("stats/bitswap", "DataSent")/mib)
			origin.run.Kill()
			peers[0].post("/api/v0/repo/gc", nil, "")
			for _, p := range peers {
				im.t.Logf("%s has %d MiB of blocks", p.name, p.metric("blocks_bytes")/mib)
			}
			peers[0].expectServes(root, files, want)
			peers[0].run.Kill()
			peers[1].expectServes(root, files, want)
		})
	}
}

// digest returns a hash of the files of addLarge, as the machine's gateway serves them.
func (m *machine) digest(root string, files int) string {
	m.t.Helper()
	sum := sha256.New()
	for i := range files {
		resp, err := m.http.Get(fmt.Sprintf("http://127.0.0.1:8080/ipfs/%s/%d", root, i))
		testkit.Must(m.t, err)
		_, err = io.Copy(sum, resp.Body)
		if resp.Body.Close(); err != nil || resp.StatusCode != http.StatusOK {
			m.t.Fatalf("file %d on %s: got %s, %v", i, m.name, resp.Status, err)
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

func (m *machine) expectServes(root string, files int, want string) {
	m.t.Helper()
	if got := m.digest(root, files); got != want {
		m.t.Errorf("%s serves files with the hash %s, want %s", m.name, got, want)
	}
}

// TestMirrorRefresh counts the costs of following a list of 100,000 pins.
func TestMirrorRefresh(t *testing.T) {
	inNetwork(t, "one_change", func(im *imitation) {
		origin, p := im.origin(), im.homeCluster(1)[0]
		origin.bulk("pin", origin.storeSmall(shrunk(im.t, 100_000), 64))
		source := origin.publishPins()
		refresh := func(what string) (fetched, entries int) {
			fetched, entries = -p.number("stats/bitswap", "DataReceived"), -p.metric("raft_applied_index")
			before := p.bytesReceived()
			p.startMirror(source, gib)
			p.awaitMirror(api.MirrorComplete)
			fetched += p.number("stats/bitswap", "DataReceived")
			entries += p.metric("raft_applied_index")
			im.t.Logf("%s: %d bytes of blocks, %d of all traffic, %d log entries", what, fetched,
				p.bytesReceived()-before, entries)
			return fetched, entries
		}
		refresh("first refresh")
		p.post("/api/v0/repo/gc", nil, "") // the pages must not be merely cached
		if fetched, entries := refresh("no change"); fetched > 0 || entries > 10 {
			im.t.Error("an unchanged source must cost no block, and at most 10 log entries")
		}
		old, added := origin.resolve(source), origin.storeSmall(1, 4<<10)
		origin.bulk("pin", added)
		im.awaitLong("a new list", func() bool {
			return origin.resolve(source) != old
		})
		im.servers[2].resolves(source, origin.resolve(source))
		if fetched, _ := refresh("one change"); fetched < 4<<10 || fetched >= 200_000 {
			im.t.Error("one change must cost its content, and less than 200 KB")
		}
		p.post("/api/v0/pin/ls?arg="+added[0], nil, "")
	})
}
