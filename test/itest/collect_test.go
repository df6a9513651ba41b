package itest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// startCollecting runs garbage collections on peers without a pause. None may fail.
func startCollecting(t *testing.T, peers ...*Peer) *clients {
	collectors := newClients(t, 0)
	t.Cleanup(collectors.expectNoFailures)
	for _, p := range peers {
		collectors.run(p.Name, time.Millisecond, func(int) error { return p.collect() })
	}
	return collectors
}

// Clients add, pin and unpin through all peers while every peer runs garbage collections. In the
// end every peer holds all blocks of every acknowledged pin, and a last collection leaves no
// others.
func testCollectionsUnderLoad(t *testing.T, c *Cluster) {
	start, seed := c.startBlocks(), testkit.Seed(t)
	over := time.After(time.Duration(testkit.Scaled(5, 120)) * time.Second)
	collectors, l, folders := startCollecting(t, c.Peers...), c.startLoad(""), newClients(t, 0)
	for i, p := range c.Peers {
		for j := range 3 {
			random := rand.New(rand.NewPCG(seed, uint64(10*i+j)))
			l.run(fmt.Sprint(p.Name, " ", j), time.Millisecond, func(int) error {
				return l.pinRandom(p, c.Others(p)[0], random)
			})
		}
		dir := t.TempDir()
		folders.run(p.Name, time.Millisecond, func(n int) error {
			return l.addFolder(p, dir, fmt.Sprint(seed, i, n))
		})
	}
	l.await("pins", 10, l.ackedKeys)
	collectors.awaitSteps(3)
	folders.awaitSteps(3)
	<-over
	for _, cs := range []*clients{folders, l.clients, collectors} {
		cs.stop()
		cs.expectNoFailures()
	}
	l.end()
	Eventually(t, time.Minute, func() error { _, err := c.checkComplete(); return err })
	Eventually(t, time.Minute, func() error { return c.checkCollected(start) })
	pins, err := c.Peers[0].Allocations()
	c.must(nil, err)
	for cid := range pins {
		if !slices.Contains(l.possible(cid), pinned) {
			t.Errorf("%s is pinned, but no client has pinned it", cid)
		}
	}
}

// pinRandom pins a new file, and unpins every second one again. It adds most through p, and stores
// the others there as a block that it pins through other.
func (l *load) pinRandom(p, other *Peer, random *rand.Rand) (err error) {
	content := make([]byte, 8+random.IntN(700_000))
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	var cid string
	if random.IntN(3) > 0 {
		cid, err = p.Add(content, "cid-version=1")
	} else if cid, err = p.PutBlock(content); err == nil {
		if _, err := other.RPC("pin/add", cid, "timeout=2s"); err != nil {
			l.attempt(cid, pinned) // a collection may have removed the block before
			return nil
		}
	}
	if err != nil {
		return err
	}
	l.attempt(cid, pinned)()
	if random.IntN(2) == 0 {
		return nil
	}
	return l.write(cid, gone, func() error { _, err := other.RPC("pin/rm", cid); return err })
}

// addFolder adds a directory of many files with kubo's stock client. Such an add lets garbage
// collections run in between.
func (l *load) addFolder(p *Peer, dir, label string) error {
	for i := range 40 {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), fmt.Append(nil, label, " ", i),
			0o600); err != nil {
			return err
		}
	}
	l.attempt(lastLine(IPFS(l.t, "--api", Multiaddr(p.API), "add", "-r", "-Q", dir)), pinned)()
	return nil
}

// Garbage collections spare the blocks that a peer has fetched for a pin so far.
func testCollectionWhilePeersFetch(t *testing.T, c *Cluster) {
	start := c.startBlocks()
	content := testkit.Noise(testkit.Seed(t), testkit.Scaled(24, 200)<<20)
	collectors := startCollecting(t, c.Peers[1:]...)
	cid, err := c.Peers[0].Add(content, "cid-version=1&chunker=size-65536")
	collectors.stop()
	if err != nil {
		t.Fatal(err)
	}
	c.Acked(cid)

	// Also if a peer fetches from another one, and pins only afterwards.
	d := dagShape{seed: uint64(len(content)), roots: 1, branches: testkit.Scaled(2, 20), leaves: 200,
		size: 10_000}
	roots, err := c.Peers[0].importDAG(d, "pin-roots=false")
	if err != nil {
		t.Fatal(err)
	}
	collectors = startCollecting(t, c.Peers[1:]...)
	_, err = c.Peers[1].RPC("pin/add", roots[0])
	collectors.stop()
	if err != nil {
		t.Fatal(err)
	}
	c.Acked(roots[0])
	Eventually(t, time.Minute, func() error { return c.checkCollected(start) })
	if _, err := c.checkComplete(); err != nil {
		t.Error(err)
	}
}

// Clients that disconnect during a request leave no pins and no blocks.
func TestClientsThatGoAwayPinNothing(t *testing.T) {
	t.Parallel()
	c := Start(t)
	b := c.Balance()
	start := c.startBlocks()
	absent := missingCIDOf("nobody has it")
	car := dagShape{seed: 1, roots: 2, branches: 1, leaves: 20, size: 100_000}.mustCAR(t)
	for _, p := range []*Peer{c.Peers[0], b} {
		text := bytes.Repeat([]byte("half of it "), 200_000)
		for command, half := range map[string][]byte{
			"add?cid-version=1": text, "add?wrap-with-directory=true": text, "block/put?pin=true": text,
			"dag/put?pin=true": append([]byte{'"'}, text...), "dag/import?": car[:len(car)/2],
		} {
			p.beginAdd(t, "/api/v0/"+command, half).cancel()
		}
		for _, c := range []string{absent, c.storeBroken(p == b)} {
			cutRequest(t, p.API+"/api/v0/pin/add?arg="+c)
			cutRequest(t, p.API+"/api/v0/pin/add?progress=true&arg="+c)
		}
	}
	for _, p := range c.Peers {
		if err := p.collect(); err != nil {
			t.Error(err)
		}
	}
	// Boxo caches which blocks exist. After a cancelled write it may be wrong until the next start.
	for _, p := range c.Peers {
		c.Stop(p)
		c.Restart(p)
	}
	c.AwaitReady(c.Peers...)
	Eventually(t, 20*time.Second, func() error { return c.checkCollected(start) })
	for _, p := range c.Peers {
		if pins, err := p.Allocations(); err != nil || len(pins) != 0 {
			t.Errorf("pins on %s: %v, %v, want none", p.Name, pins, err)
		}
		if body, err := p.Do(http.MethodGet, "/pins?local=true"); err != nil || len(body) != 0 {
			t.Errorf("local pins of %s: %s, %v, want none", p.Name, body, err)
		}
	}
}

// storeBroken stores a root whose leaves are missing, and returns its CID. again selects another
// one.
func (c *Cluster) storeBroken(again bool) string {
	c.t.Helper()
	d := dagShape{seed: 99, roots: 1, branches: 1, leaves: 3, size: 100}
	if again {
		d.seed++
	}
	top, err := d.root(0)
	if err != nil {
		c.t.Fatal(err)
	}
	c.must(c.Peers[0].Upload("block/put?cid-codec=dag-pb", top.RawData()))
	return top.Cid().String()
}
