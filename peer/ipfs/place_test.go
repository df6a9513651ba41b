package ipfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// quickRound is the longest round whose probes are as frequent as possible.
const quickRound = 3 * time.Second

// testPlace is a folder as the place of one node at a time.
type testPlace struct {
	t        testing.TB
	dir      string // a link to volume, so that a late upload cannot create it again
	volume   string
	round    time.Duration
	packSize int64

	place   *cold.Place
	store   *blocks.Store
	stop    func() // ends the store's loops
	fillers int
}

func newTestPlace(t testing.TB, packSize int64) *testPlace {
	volume, link := t.TempDir(), filepath.Join(t.TempDir(), "place")
	testkit.Must(t, os.Symlink(volume, link))
	return &testPlace{t: t, dir: link, volume: volume, round: quickRound, packSize: packSize}
}

// open opens a node with the place, and runs the store's loops until close or the end of the test.
func (p *testPlace) open(dir string) *core.IpfsNode {
	p.place = cold.New(cold.Options{Place: p.dir, Data: dir})
	node, err := Open(context.Background(), Options{Dir: dir, BuildConfig: buildConfig(),
		CloseTimeout: 10 * time.Second,
		Cold:         &packs.ColdOptions{Place: p.place, Round: p.round, PackSize: p.packSize}})
	testkit.Must(p.t, err)
	p.t.Cleanup(func() { closeNode(p.t, node) })
	p.store = node.Repo.(nodeRepo).blocks.(packStore).Store
	p.serve()
	return node
}

func (p *testPlace) serve() {
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	store := p.store
	serving.Go(func() {
		store.Tier().Serve(ctx, packs.ColdHooks{MayUpload: func(context.Context) error { return nil },
			Owner: func(context.Context) (cluster, peer string) { return "cluster", "peer" }})
	})
	p.stop = func() { cancel(); serving.Wait() }
	p.t.Cleanup(p.stop)
}

func (p *testPlace) status() packs.ColdStatus { return p.store.Tier().Status() }

func (p *testPlace) await(what string, done func() bool) {
	p.t.Helper()
	testkit.Eventually(p.t, time.Minute, what, done)
}

// fillPack ends the current pack with unreferenced blocks, and returns the last one in it.
func (p *testPlace) fillPack() cid.Cid {
	put := func(size int64) cid.Cid {
		p.fillers++
		b := block.NewBlock(fmt.Appendf(make([]byte, size), "filler %d", p.fillers))
		testkit.Must(p.t, p.store.Store.Put(packs.Kept,
			packs.Block{Hash: b.Cid().Hash(), Codec: cid.Raw, Data: b.RawData()}))
		return b.Cid()
	}
	defer put(0)
	return put(p.packSize)
}

// cool waits until some leaves are only in the place.
func (p *testPlace) cool(leaves ...cid.Cid) {
	p.t.Helper()
	p.fillPack()
	p.store.SetLimits(blocks.Limits{Max: 1})
	defer p.store.SetLimits(blocks.Limits{})
	for _, c := range leaves {
		p.await("the leaves are cold", func() bool { _, cold := p.store.ColdSize(c.Hash()); return cold })
	}
}

// unmount takes the place away until mount is called. Both wait until a running store has noticed.
func (p *testPlace) unmount(running bool) {
	testkit.Must(p.t, os.Rename(p.volume, p.volume+".away"))
	p.await("the place is in doubt", func() bool { return !running || p.status().Doubt != nil })
}

func (p *testPlace) mount() {
	testkit.Must(p.t, os.Rename(p.volume+".away", p.volume))
	p.awaitNoDoubt()
}

func (p *testPlace) awaitNoDoubt() {
	p.await("the doubt has ended", func() bool { return p.status().Doubt == nil })
}

// setRound changes the count of rounds of a stopped node.
func setRound(t testing.TB, dir string, round int) {
	store, err := cold.FindDir(filepath.Join(dir, blocks.Dir))
	path := filepath.Join(store, "state.json")
	state, unread := os.ReadFile(path)
	state = regexp.MustCompile(`"round":\d+`).ReplaceAll(state, fmt.Append(nil, `"round":`, round))
	testkit.Must(t, errors.Join(err, unread, os.WriteFile(path, state, 0o600)))
}

// coldNode is a node whose packs have one block each, and go to a place.
type coldNode struct {
	*testPlace
	*testing.T
	repo       string
	node       *core.IpfsNode
	maintainer *packMaintainer
	pins       *LocalPins
	refetches  int
}

func newColdNode(t *testing.T) *coldNode {
	n := &coldNode{testPlace: newTestPlace(t, 30), T: t, repo: filepath.Join(t.TempDir(), "ipfs")}
	n.start()
	return n
}

func (n *coldNode) start() {
	n.node = n.open(n.repo)
	n.maintainer, n.pins = newMaintainer(n.T, n.node)
	n.pins.OnDamage(func() { n.refetches++ })
}

func (n *coldNode) shutDown() {
	n.stop()
	closeNode(n.T, n.node)
}

func (n *coldNode) pin(tr tree) tree {
	n.Helper()
	testkit.Must(n, n.pins.PinLocally(n.Context(), pinOf(tr.root, -1)))
	return tr
}

// addCold stores a tree, and waits until its leaves are cold.
func (n *coldNode) addCold(name string) tree {
	tr := addTree(n, n.node, name)
	n.cool(tr.left.Cid(), tr.right.Cid())
	return tr
}
