package ipfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// This file has the faults of TestCollectorModel. Kubo's stores have their own tests.

// kill goes on with the files as they are, without the writes that are still in memory.
func (m *model) kill() {
	m.stopPlace()
	testkit.Must(m.T, m.pins.SyncBlocks(m.Context())) // as the files do before their commit
	if m.random.IntN(2) == 0 {
		testkit.Must(m.T, m.pins.pinner.Flush(m.Context())) // the table is ahead of the index
	}
	dir := filepath.Join(m.TempDir(), "ipfs")
	testkit.Must(m.T, filepath.WalkDir(m.dir, func(path string, e fs.DirEntry, err error) error {
		to := dir + path[len(m.dir):]
		if err == nil && e.IsDir() {
			return os.Mkdir(to, 0o700)
		}
		content, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // a database has just removed it
			return nil
		}
		return errors.Join(err, os.WriteFile(to, content, 0o600))
	}))
	m.stop()
	m.dir = dir
}

// stopPlace ends the work on cold packs. Package packs tests the crashes inside that work.
func (m *model) stopPlace() {
	if m.place != nil {
		m.place.stop()
	}
}

func (m *model) stop() {
	m.stopPlace()
	closeNode(m.T, m.node)
	m.requests = nil
}

func (m *model) stopOrKill() { []func(){m.stop, m.kill}[m.random.IntN(2)]() }

func (m *model) start() {
	m.open()
	if m.place != nil && !m.away {
		m.place.awaitNoDoubt()
	}
	testkit.Must(m.T, m.pins.Each(m.Context(), func(c cid.Cid, _ clusterapi.IPFSPinStatus) error {
		m.pinset[c] = true // a pin that has come back must be whole too
		return nil
	}))
}

// spoil damages the store's matching files, each with the given probability.
func (m *model) spoil(pattern string, probability float64, damage func(path string) error) {
	paths, err := filepath.Glob(filepath.Join(m.dir, blocks.Dir, pattern))
	testkit.Must(m.T, err)
	for _, path := range paths {
		if m.random.Float64() < probability {
			testkit.Must(m.T, damage(path))
		}
	}
}

// crash kills the node, which now and then loses its index.
func (m *model) crash() {
	if m.custom {
		return
	}
	m.kill()
	m.spoil("index-*", 0.3, os.RemoveAll)
	m.start()
	// The crash may undo an unpin from before a loss. That pin must not count until its repair.
	for hash := range m.needed() {
		if m.lost[hash] {
			m.repair(1)
		}
	}
	m.check()
	m.reconcile()
}

// reconcile restores the local pins, whose blocks are all stored. Each must count afterwards.
func (m *model) reconcile() {
	for root := range m.pinset {
		m.pin(root)
	}
	m.checkCopies()
	for root := range m.pinset {
		if !m.counts(root) {
			m.Fatalf("the whole pin %s does not count", root)
		}
	}
}

// pinCachedAndCrash pins content that the index on the disk knows as cached.
func (m *model) pinCachedAndCrash() {
	if m.custom {
		return
	}
	root := m.any()
	for _, c := range m.below(root) {
		m.put(blocks.CacheOnly(m.Context()), c)
	}
	m.stop()
	m.start()
	stored(m.T, m.node, m.below(root)...)
	m.pin(root)
	m.crash()
}

// fillCache lets a gateway request evict as many cached blocks as possible.
func (m *model) fillCache() {
	m.maintainer.Limit(blocks.Limits{Cache: 1})
	defer m.maintainer.Limit(blocks.Limits{})
	testkit.Must(m.T, m.node.Blockstore.Put(blocks.CacheOnly(m.Context()),
		block.NewBlock(fmt.Append(nil, "visit ", m.random.Uint64()))))
}

func halve(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return os.Truncate(path, info.Size()/2)
}

// loseBlocks loses the disk, the store or some packs, and repairs them with an interruption.
func (m *model) loseBlocks() {
	if m.custom {
		return
	}
	damage := []func(string) error{os.Remove, halve}[m.random.IntN(2)]
	if n := m.random.IntN(8); n < 2 {
		m.loseWhileRunning(func() {
			m.spoil("*.car", 0.7, damage)
			testkit.Must(m.T, m.maintainer.(*packMaintainer).store.FindLost())
		})
	} else {
		m.stopOrKill()
		m.spoil("*.car", 0.7, damage)
		m.spoil("index-*", 0.3, os.RemoveAll)
		if lost, ok := map[int]string{2: "", 3: blocks.Dir}[n]; ok {
			testkit.Must(m.T, os.RemoveAll(filepath.Join(m.dir, lost)))
		}
		m.start()
	}
	m.repairInTwoParts()
}

func (m *model) repairInTwoParts() {
	m.repair(0.5)
	if m.random.IntN(2) == 0 {
		m.stopOrKill()
		m.start()
	}
	m.repair(1)
	m.reconcile()
}

func (m *model) loseWhileRunning(lose func()) {
	for _, r := range m.requests {
		r.release()
	}
	m.requests = nil
	had := make(map[string]bool)
	for hash := range m.data {
		had[hash] = m.has(hash)
	}
	if m.place != nil { // its loops would move or remove the files meanwhile
		m.place.stop()
		defer m.place.serve()
	}
	lose()
	for hash := range m.data {
		if had[hash] && !m.has(hash) {
			m.lost[hash] = true
		}
	}
}

// repair stores a share of the needed blocks again.
func (m *model) repair(share float64) {
	m.checkCounted()
	m.checkCopies()
	m.fillCache()
	m.checkCounted()
	needed := m.needed()
	for _, c := range m.all {
		if needed[string(c.Hash())] && m.random.Float64() < share {
			m.put(m.Context(), c)
		}
	}
	m.checkCopies()
	m.checkCounted()
}

func (m *model) checkCopies() { checkCopies(m.T, m.maintainer.(*packMaintainer)) }

func (m *model) counts(root cid.Cid) bool {
	held, err := m.pins.Has(m.Context(), clusterapi.PinCid(clusterapi.NewCid(root)))
	testkit.Must(m.T, err)
	return held
}

// checkCounted reads all blocks of the pins that count as copies.
func (m *model) checkCounted() {
	for root := range m.pinset {
		if !m.counts(root) {
			continue
		}
		for _, c := range m.below(root) {
			_, err := m.node.Blockstore.Get(blocks.CacheOnly(m.Context()), c)
			if err != nil || m.cached(string(c.Hash())) {
				m.Fatalf("the pin %s counts, but a block is lost or only cached: %v", root, err)
			}
		}
	}
}

func (m *model) cached(hash string) bool {
	if m.custom {
		return false
	}
	cached, err := m.maintainer.(*packMaintainer).store.UnusedSince([]byte(hash), 0)
	testkit.Must(m.T, err)
	return cached
}
