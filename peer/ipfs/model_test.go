package ipfs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// Uploads, fetches, unpins, transfers, collections and crashes follow each other in any order, and
// also happen inside a collection. No needed block is ever absent, and in the end no other is left.
// Gateway reads fill the cache, and disks lose blocks. No pin counts as a copy while one is
// missing.
func TestCollectorModel(t *testing.T) {
	t.Parallel()
	first, count := testkit.Seeds(t, 4, 200)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed, nil)
			for range 600 {
				m.step()
				m.check()
			}
			m.settle()
		})
	}
}

// model is a real node with content that shares blocks, and the roots that it must keep.
type model struct {
	*testing.T
	random     *rand.Rand
	custom     bool       // the node has a custom Datastore.Spec
	place      *testPlace // nil: it has no cold packs
	away       bool       // the place has an outage
	dir        string
	node       *core.IpfsNode
	maintainer Maintainer
	pins       *LocalPins

	all      []cid.Cid
	data     map[string][]byte     // by hash
	links    map[cid.Cid][]cid.Cid // they depend on the codec
	pinset   map[cid.Cid]bool      // the roots that must be whole
	files    cid.Cid               // a root that must be whole without a pin; may be undefined
	lost     map[string]bool       // the blocks that a running node's disk has lost, until a put
	requests []*request
}

// request is a running upload or fetch.
type request struct {
	steps   []func()
	release func()
}

func newModel(t *testing.T, seed uint64, place *testPlace) *model {
	m := &model{T: t, random: rand.New(rand.NewPCG(seed, 0)), place: place,
		custom: seed%4 == 0 && place == nil,
		dir:    filepath.Join(t.TempDir(), "ipfs"), data: make(map[string][]byte),
		links: make(map[cid.Cid][]cid.Cid), pinset: make(map[cid.Cid]bool),
		lost: make(map[string]bool)}
	for i := range 12 {
		m.invent(merkledag.NodeWithData(fmt.Append(nil, "leaf ", i)))
		m.invent(merkledag.NewRawNode(fmt.Append(nil, "raw leaf ", i)))
	}
	for i := range 30 {
		folder := merkledag.NodeWithData(fmt.Append(nil, "folder ", i))
		for n := range 1 + m.random.IntN(3) {
			testkit.Must(t, folder.AddRawLink(fmt.Sprint(n), &ipld.Link{Cid: m.any()}))
		}
		m.invent(folder)
		if i%3 == 0 { // the same bytes without links
			m.all = append(m.all, cid.NewCidV1(cid.Raw, folder.Cid().Hash()))
		}
	}
	m.open()
	return m
}

func (m *model) invent(n ipld.Node) {
	m.all = append(m.all, n.Cid())
	m.data[string(n.Cid().Hash())] = n.RawData()
	m.links[n.Cid()] = dags.Links(n)
}

func (m *model) any() cid.Cid { return m.all[m.random.IntN(len(m.all))] }

// anyPin returns a pin, or any root if there is none.
func (m *model) anyPin() cid.Cid {
	start := m.random.IntN(len(m.all))
	for i := range m.all {
		if c := m.all[(start+i)%len(m.all)]; m.pinset[c] {
			return c
		}
	}
	return m.any()
}

// below lists the blocks of a root, parents first.
func (m *model) below(root cid.Cid) []cid.Cid {
	all := []cid.Cid{root}
	for _, c := range m.links[root] {
		all = append(all, m.below(c)...)
	}
	return all
}

func (m *model) openNode() *core.IpfsNode {
	if m.place != nil {
		return m.place.open(m.dir)
	}
	return openNode(m.T, m.dir, func(conf *kuboconfig.Config) error {
		conf.Datastore.BlockKeyCacheSize = *kuboconfig.NewOptionalInteger(1000)
		if m.custom {
			conf.Datastore.Spec = kuboconfig.DefaultDatastoreConfig().Spec
		}
		return nil
	})
}

func (m *model) open() {
	m.node = m.openNode()
	m.pins = newPins(m.T, m.node)
	m.maintainer = NewMaintainer(m.node, m.pins, slog.New(slog.NewTextHandler(m.Output(), nil)))
	m.pins.guard.requestWait = 0
	m.pins.CollectOnlyIf(func() error { m.meanwhile(); return nil })
	m.pins.ProtectAlso(func(_ context.Context, keep func(cid.Cid, Extent) error) (err error) {
		m.meanwhile()
		defer m.meanwhile()
		if m.files.Defined() {
			err = keep(m.files, WholeTree)
		}
		return err
	})
}

func (m *model) meanwhile() {
	for range m.random.IntN(40) {
		m.clientStep()
	}
}

func (m *model) step() {
	switch n := m.random.IntN(300); {
	case n == 0:
		m.crash()
	case n == 1:
		m.pinCachedAndCrash()
	case n < 4:
		m.loseBlocks()
	case n < 10:
		m.fillCache()
	case n < 45:
		m.collect()
	case n < 55:
		m.removeBlock()
	default:
		m.clientStep()
	}
}

// clientStep is a step that may happen during a collection.
func (m *model) clientStep() {
	switch n := m.random.IntN(100); {
	case n < 12 && len(m.requests) < 2:
		m.begin()
	case n < 12:
	case n < 16:
		m.unpin(m.anyPin())
	case n < 18:
		root := m.anyPin()
		m.unpin(root)
		m.maintainer.Release(root, large)
	case n < 22:
		m.put(blocks.CacheOnly(m.Context()), m.any())
	case len(m.requests) > 0:
		i := m.random.IntN(len(m.requests))
		r := m.requests[i]
		r.steps[0]()
		if r.steps = r.steps[1:]; len(r.steps) == 0 || n == 99 { // it ends, or fails
			r.release()
			m.requests = slices.Delete(m.requests, i, i+1)
		}
	}
}

func (m *model) begin() {
	switch root := m.any(); m.random.IntN(5) {
	case 0:
		m.upload(root, func() { m.pin(root) })
	case 1:
		m.upload(root, func() { m.files = root })
	case 2:
		m.fetch(root, cid.Undef)
	case 3:
		m.fetch(root, m.anyPin())
	default:
		root = m.anyPin()
		m.fetch(root, root)
	}
}

// upload stores a root from its leaves upwards.
func (m *model) upload(root cid.Cid, commit func()) {
	r := &request{release: m.pins.Protect()}
	for _, c := range slices.Backward(m.below(root)) {
		r.steps = append(r.steps, func() { m.put(m.Context(), c) })
	}
	r.steps = append(r.steps, commit)
	m.requests = append(m.requests, r)
}

// fetch stores the absent blocks from the root downwards. It skips those of a base that is pinned.
func (m *model) fetch(root, base cid.Cid) {
	r := &request{release: m.pins.Hold(root)}
	var skipped []cid.Cid
	if m.pinset[base] {
		skipped = m.below(base)
	}
	for _, c := range m.below(root) {
		r.steps = append(r.steps, func() {
			if !slices.Contains(skipped, c) && !stored(m.T, m.node, c)[0] {
				m.put(m.Context(), c)
			}
		})
	}
	r.steps = append(r.steps, func() {
		if skipped == nil || base == root || m.pinset[base] {
			m.pin(root)
		}
	})
	m.requests = append(m.requests, r)
}

// put stores a block, now and then as raw, like a migration or block put.
func (m *model) put(ctx context.Context, c cid.Cid) {
	if m.random.IntN(3) == 0 {
		c = cid.NewCidV1(cid.Raw, c.Hash())
	}
	b, err := block.NewBlockWithCid(m.data[string(c.Hash())], c)
	testkit.Must(m.T, errors.Join(err, m.node.Blockstore.Put(ctx, b)))
	if !blocks.IsCacheOnly(ctx) {
		delete(m.lost, string(c.Hash()))
	}
}

func (m *model) pin(root cid.Cid) {
	if m.mustUnlessAway(m.pins.PinLocally(m.Context(), clusterapi.PinCid(clusterapi.NewCid(root)))) {
		m.pinset[root] = true
	}
}

func (m *model) unpin(root cid.Cid) {
	delete(m.pinset, root)
	testkit.Must(m.T, m.pins.Unpin(m.Context(), root))
}

func (m *model) collect() {
	var err error
	switch n := m.random.IntN(3); {
	case n == 0 || m.custom:
		err = m.maintainer.Collect(m.Context(), func(cid.Cid, int) error {
			m.clientStep()
			return nil
		})
	case n == 1:
		_, err = m.maintainer.(*packMaintainer).free(m.Context(), 1<<40, true)
	default:
		err = m.maintainer.(*packMaintainer).removeReleasedAndSweep(m.Context(),
			func(packs.Garbage) error {
				return nil
			})
	}
	if !m.custom || !errors.Is(err, errBusy) {
		m.mustUnlessAway(err)
	}
}

// removeBlock is block rm. It begins while no request runs, but others begin meanwhile.
func (m *model) removeBlock() {
	if len(m.requests) > 0 {
		return
	}
	defer m.node.Blockstore.GCLock(m.Context()).Unlock(m.Context())
	c := m.any()
	if m.needed()[string(c.Hash())] {
		return
	}
	m.meanwhile()
	if err := m.node.Blockstore.DeleteBlock(m.Context(), c); !errors.Is(err, packs.ErrInUse) {
		testkit.Must(m.T, err)
	}
}

// needed returns the hashes of the blocks that must be stored.
func (m *model) needed() map[string]bool {
	hashes := make(map[string]bool)
	for _, root := range append(slices.Collect(maps.Keys(m.pinset)), m.files) {
		for _, c := range m.below(root) {
			if c.Defined() {
				hashes[string(c.Hash())] = true
			}
		}
	}
	return hashes
}

// has looks for a block without using it.
func (m *model) has(hash string) bool {
	here, err := m.node.Blockstore.Has(blocks.CacheOnly(m.Context()),
		cid.NewCidV1(cid.Raw, []byte(hash)))
	testkit.Must(m.T, err)
	return here
}

func (m *model) check() {
	m.Helper()
	for hash := range m.needed() {
		if !m.has(hash) {
			m.Errorf("the needed block %q is absent; some cold packs are absent: %t", m.data[hash],
				m.place != nil && m.place.store.HasAbsent())
			m.checkCounted() // it would be worse if its pin still counted
			m.FailNow()
		}
		if m.cached(hash) {
			m.Fatalf("the needed block %q is only cached", m.data[hash])
		}
	}
}

// settle ends all requests, and collects without interference.
func (m *model) settle() {
	for _, r := range m.requests {
		r.release()
	}
	m.pins.mayCollect, m.pins.protected, m.files = func() error { return nil }, nil, cid.Undef
	collect(m.T, m.maintainer)
	needed := m.needed()
	for hash, data := range m.data {
		if m.has(hash) != needed[hash] {
			m.Errorf("in the end the block %q is stored: %t", data, !needed[hash])
		}
	}
}
