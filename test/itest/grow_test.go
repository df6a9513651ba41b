package itest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/test/testkit"
)

// machine is the zone and the disk of a peer.
type machine struct {
	zone string
	mib  uint64
}

// growthTest is a cluster with two copies whose members change while clients use it.
type growthTest struct {
	*Cluster
	t        *testing.T
	random   *rand.Rand
	machines map[*Peer]machine
	library  *ackedFiles
	user     *commandLine
}

// Three peers grow to nine of unequal size in three zones, are filled through one address, and
// shrink to four. Peers are killed on the way. No read fails, and no content is lost.
func TestGrowAndShrink(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("a long test; set UNDERLAY_FAULT=1")
	}
	g := startGrowth(t, machine{"a", 160}, machine{"b", 160}, machine{"c", 200})
	g.command("copies", "2")
	g.upload(g.Peers[0], 190<<20)
	load := g.library.startLoad(t)
	g.grow(machine{"a", 60}, machine{"b", 240}, machine{"c", 100}, machine{"a", 220},
		machine{"b", 80}, machine{"c", 180})

	load.writers.stop()
	g.fillThrough(g.Peers[3])
	g.removeDownTo(230 << 20)
	load.startWriters(t)
	g.shrink(g.Peers[1], g.Peers[2], g.Peers[3], g.Peers[5], g.Peers[7])
	load.stop()
	g.expectAllStored()
}

func startGrowth(t *testing.T, first ...machine) *growthTest {
	g := &growthTest{Cluster: newCluster(t), t: t, random: rand.New(rand.NewPCG(testkit.Seed(t), 46)),
		machines: make(map[*Peer]machine), library: new(ackedFiles)}
	t.Cleanup(g.close)
	g.user = g.shell()
	for i, p := range g.prepareThree() {
		g.equip(p, first[i])
	}
	g.launch(g.Peers...)
	return g
}

func (g *growthTest) equip(p *Peer, m machine) {
	g.machines[p] = m
	p.Name = fmt.Sprint("host-", slices.Index(g.Peers, p)+1)
	changeSettings(g.t, p, func(settings map[string]any) {
		set(settings, "", "name", p.Name)
		set(settings, "cluster", "tags", map[string]string{"zone": m.zone})
		set(settings, "storage", "max", fmt.Sprint(m.mib, "MiB"))
	})
}

// launch starts peers, and lets the clients use them.
func (g *growthTest) launch(peers ...*Peer) {
	g.RestartReady(peers...)
	for _, p := range peers {
		g.AwaitID(p)
		g.library.open(p)
	}
}

// command runs the command line against the first peer, which stays to the end.
func (g *growthTest) command(args ...string) (output string) {
	g.t.Helper()
	return g.user.must(append([]string{"--api", g.Peers[0].API}, args...)...)
}

// upload adds files through one peer, until the cluster has so many bytes.
func (g *growthTest) upload(p *Peer, total uint64) {
	for g.library.bytes() < total {
		g.must(nil, g.library.add(p, g.random.Uint64(), g.fileSize()))
	}
}

// fileSize returns a size from 16 KiB to 4 MiB. Small files are more frequent.
func (g *growthTest) fileSize() int {
	least := 16 << 10 << g.random.IntN(8)
	return least + g.random.IntN(least)
}

// At slowRate the transfers outlast all kills, even on a busy machine.
const slowRate, fastRate = "1MiB", "16MiB"

func (g *growthTest) setRate(rate string) { g.command("balance", "--rate", rate, "--drain-rate", rate) }

// join adds new peers.
func (g *growthTest) join(machines ...machine) {
	first := len(g.Peers)
	for _, m := range machines {
		g.equip(g.prepare(fmt.Sprint("peer", len(g.Peers)+1), 0, 1, 2), m)
	}
	g.launch(g.Peers[first:]...)
}

func (g *growthTest) grow(machines ...machine) {
	moves := g.watchMoves()
	g.setRate(slowRate)
	g.join(machines...)
	g.crashDuringTransfers(g.Leader)
	g.crashDuringTransfers(func() *Peer { return g.Peers[4] })
	g.crashDuringTransfers(func() *Peer { return g.Peers[1] })
	g.setRate(fastRate)
	g.awaitRest()
	g.expectThrift("growing", moves)
}

func (g *growthTest) shrink(leaving ...*Peer) {
	moves := g.watchMoves()
	drain := []string{"peers", "drain", "--wait=false"}
	for _, p := range leaving {
		drain = append(drain, p.Name)
	}
	g.setRate(slowRate)
	g.command(drain...)
	g.crashDuringTransfers(g.Leader)
	g.crashDuringTransfers(func() *Peer { return leaving[1] })
	g.crashDuringTransfers(func() *Peer { return g.Peers[6] })
	g.setRate(fastRate)
	for _, p := range leaving {
		g.library.shut(p)
		g.command("peers", "rm", p.Name)
		g.StopRemoved(p)
		g.Wipe(p)
	}
	g.awaitRest()
	g.expectThrift("shrinking", moves)
}

// crashDuringTransfers kills a peer while pins are in motion, and starts it again.
func (g *growthTest) crashDuringTransfers(victim func() *Peer) {
	g.t.Helper()
	Eventually(g.t, 3*time.Minute, func() error {
		o, err := g.overview()
		if err == nil && (o.Transfers == nil || o.Transfers.Pins == 0 || o.Transfers.Copied == 0) {
			err = fmt.Errorf("no transfers run: %+v", o.Transfers)
		}
		return err
	})
	p := victim()
	g.library.shut(p) // as a load balancer does; requests in flight on a killed peer must fail
	g.Kill(p)
	g.library.awaitReads(g.t, 100)
	g.launch(p)
}

func (g *growthTest) overview() (o api.Overview, err error) {
	err = g.Peers[0].get("/overview", &o)
	return o, err
}

// awaitRest waits until no pin moves, every pin has two holders in two zones, and the fill levels
// are within ten points.
func (g *growthTest) awaitRest() {
	g.t.Helper()
	var fills []float64
	Eventually(g.t, 5*time.Minute, func() error {
		o, err := g.overview()
		if err != nil {
			return err
		}
		if o.Transfers == nil || o.Transfers.Pins > 0 {
			return fmt.Errorf("transfers: %+v", o.Transfers)
		}
		fills = nil
		for _, p := range o.Peers {
			fills = append(fills, 100*p.Disk.Fill())
		}
		if slices.Max(fills)-slices.Min(fills) > 10 {
			return fmt.Errorf("the disks are filled to %.0f %%", fills)
		}
		return g.checkZones()
	})
	g.t.Logf("%d disks are filled to %.1f %%", len(fills), fills)
}

func (g *growthTest) checkZones() error {
	all, err := g.Peers[0].holdersByCID()
	if err != nil {
		return err
	}
	for cid, ids := range all {
		if len(ids) != 2 || g.machines[g.peerOf(ids[0])].zone == g.machines[g.peerOf(ids[1])].zone {
			return fmt.Errorf("%s is on %v, want two peers in two zones", cid, ids)
		}
	}
	return nil
}

func (g *growthTest) peerOf(id string) *Peer {
	return g.Peers[slices.IndexFunc(g.Peers, func(p *Peer) bool { return p.ID == id })]
}

// fillThrough uploads through one peer until the first refusal.
func (g *growthTest) fillThrough(p *Peer) {
	var usable uint64
	for _, m := range g.machines {
		usable += m.mib << 20 / 2
	}
	var err error
	for err == nil {
		err = g.library.add(p, g.random.Uint64(), g.fileSize())
	}
	share := 100 * float64(g.library.bytes()) / float64(usable)
	g.t.Logf("%.1f %% of the usable %s have filled through %s", share, human.Size(usable), p.Name)
	if !isStatus(err, http.StatusInsufficientStorage) || share < 90 {
		g.t.Errorf("refused at %.1f %% with %v, want 507 beyond 90 %%", share, err)
	}
}

// removeDownTo unpins files until so many bytes are left, and waits until the disks are level.
func (g *growthTest) removeDownTo(total uint64) {
	for g.library.bytes() > total {
		g.must(g.Peers[0].RPC("pin/rm", g.library.takeAny()))
	}
	for _, p := range g.running() {
		g.must(nil, p.collect())
	}
	g.awaitRest()
}

// expectAllStored checks that both holders of every file have all its blocks, after a collection.
// It turns balancing off. A transfer may still end during the check, which then starts over.
func (g *growthTest) expectAllStored() {
	g.command("balance", "off")
	for _, p := range g.running() {
		g.must(nil, p.collect())
	}
	var missing error
	Eventually(g.t, time.Minute, func() error {
		before, err := g.Peers[0].holdersByCID()
		if err != nil {
			return err
		}
		missing = g.readFrom(before)
		after, err := g.Peers[0].holdersByCID()
		if err != nil {
			return err
		}
		for _, f := range g.library.list() {
			if len(after[f.cid]) != 2 || !slices.Equal(before[f.cid], after[f.cid]) {
				return fmt.Errorf("%s was on %v and is on %v, want two holders", f.cid, before[f.cid],
					after[f.cid])
			}
		}
		return nil
	})
	if missing != nil {
		g.t.Error(missing)
	}
}

// readFrom reads every file from the disk of each of its holders.
func (g *growthTest) readFrom(holders map[string][]string) (missing error) {
	for _, f := range g.library.list() {
		for _, id := range holders[f.cid] {
			got, err := g.peerOf(id).NodeRPC("cat", f.cid, "offline=true")
			if err != nil || got != string(f.content()) {
				missing = errors.Join(missing,
					fmt.Errorf("%s on %s: %d of %d bytes, %v", f.cid, g.peerOf(id).Name, len(got), f.size, err))
			}
		}
	}
	return missing
}

// moveWatch counts from outside how often pins get another holder. Counters on the peers would be
// lost with the kills.
type moveWatch struct {
	*clients
	sizes map[string]int // of the files at the start

	mu          sync.Mutex
	first, last map[string][]string
	copied      int
}

func (g *growthTest) watchMoves() *moveWatch {
	holders, err := g.Peers[0].holdersByCID()
	g.must(nil, err)
	w := &moveWatch{clients: newClients(g.t, 0), sizes: make(map[string]int), first: holders,
		last: holders}
	for _, f := range g.library.list() {
		if holders[f.cid] != nil {
			w.sizes[f.cid] = f.size
		}
	}
	w.run("holders", 200*time.Millisecond, func(int) error { return g.library.through(w.look) })
	return w
}

func (w *moveWatch) look(p *Peer) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, err := p.holdersByCID()
	if err != nil {
		return err
	}
	for cid, size := range w.sizes {
		if now[cid] == nil {
			return errors.New("the pinset lacks " + cid)
		}
		for _, id := range now[cid] {
			if !slices.Contains(w.last[cid], id) {
				w.copied += size
			}
		}
	}
	w.last = now
	return nil
}

// expectThrift compares the copied bytes with the necessary ones, which are the net gains of the
// peers.
func (g *growthTest) expectThrift(phase string, w *moveWatch) {
	w.stop()
	w.expectNoFailures()
	g.must(nil, w.look(g.Peers[0]))
	gains := make(map[string]int)
	for cid, size := range w.sizes {
		for _, id := range w.first[cid] {
			gains[id] -= size
		}
		for _, id := range w.last[cid] {
			gains[id] += size
		}
	}
	necessary := 0
	for gain := range maps.Values(gains) {
		necessary += max(0, gain)
	}
	ratio := float64(w.copied) / float64(necessary)
	g.t.Logf("%s has copied %s, %.2f times the necessary bytes", phase, human.Size(uint64(w.copied)),
		ratio)
	if necessary == 0 || ratio > 1.3 {
		g.t.Errorf("%s has copied %d bytes, want at most 1.3 times %d", phase, w.copied, necessary)
	}
}
