package packs

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// model is what a store has promised: the blocks that must be here after a crash.
type model struct {
	t      testing.TB
	random *rand.Rand
	store  *Store
	dir    string
	all    []Block
	state  map[int]blockState
	crash  int // steps before the next crash
	taken  int
}

type blockState uint8

const (
	absent  blockState = iota // nothing is promised
	written                   // put, not synced
	durable                   // synced, and not removed since
)

// TestCrashes puts, reads, removes and reclaims blocks at random and takes the files of the process
// at random steps within these operations, as a kill or a power cut leaves them. Each time a store
// on these files must have every durable block. UNDERLAY_SEED replays a run.
func TestCrashes(t *testing.T) {
	seed := testkit.Seed(t)
	for run := range testkit.Scaled(4, 1000) {
		t.Run(fmt.Sprintf("seed %d", seed+uint64(run)), func(t *testing.T) {
			crashes(t, seed+uint64(run))
		})
	}
}

func crashes(t *testing.T, seed uint64) {
	m := &model{t: t, random: rand.New(rand.NewPCG(seed, 1)), dir: t.TempDir(),
		state: make(map[int]blockState)}
	for i := range 60 {
		data := make([]byte, []int{0, 30, 2000, 70_000}[m.random.IntN(4)]+i)
		for j := range data {
			data[j] = byte(m.random.Uint32())
		}
		hash, err := multihash.Sum(data, []uint64{multihash.SHA2_256, multihash.SHA2_512}[i%2], -1)
		testkit.Must(t, err)
		m.all = append(m.all, Block{Hash: hash, Codec: cid.Raw, Data: data})
	}
	m.open(m.dir)
	m.crash = 1 + m.random.IntN(20)
	for range 200 {
		m.operate()
	}
	closeStore(t, m.store)
	if m.taken == 0 {
		t.Error("there was no crash")
	}
}

func (m *model) open(dir string) {
	m.t.Helper()
	s, err := Open(Options{Dir: dir, step: m.step})
	if err != nil {
		m.t.Fatal(err)
	}
	m.store = s
}

// operate makes one random change.
func (m *model) operate() {
	i := m.random.IntN(len(m.all))
	var err error
	switch n := m.random.IntN(100); {
	case n < 45:
		m.state[i] = max(m.state[i], written)
		err = m.store.Put(Kept, m.all[i])
	case n < 65:
		if err = m.store.Sync(); err == nil {
			for i, state := range m.state {
				m.state[i] = min(state*2, durable)
			}
		}
	case n < 80:
		m.state[i] = absent
		err = m.store.Delete(m.all[i].Hash)
	case n < 85:
		_, err = m.store.Reclaim(m.t.Context(), 0.2)
	case n < 88:
		m.store.mu.Lock()
		err = m.store.rotate() // as a full pack does
		m.store.mu.Unlock()
	case n < 89:
		err = m.store.Merge(m.t.Context())
	case n < 91:
		_, err = m.store.Erase(m.t.Context())
	case n < 93:
		err = m.store.Close()
		m.open(m.dir)
	default:
		if _, err = m.store.Get(Kept, m.all[i].Hash); errors.Is(err, ErrNotFound) &&
			m.state[i] == absent {
			err = nil
		}
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// step is called between the steps of changes.
func (m *model) step() {
	if m.crash--; m.crash != 0 {
		return
	}
	m.taken++
	after := filepath.Join(m.t.TempDir(), "after")
	if err := copyFiles(after, m.dir); err != nil {
		m.t.Fatal(err)
	}
	if m.random.IntN(2) == 0 {
		m.cutPower(after)
	}
	m.check(after)
	m.crash = 1 + m.random.IntN(40)
}

// cutPower changes data that was never synced. The caller of step holds the store's lock.
func (m *model) cutPower(dir string) {
	for _, p := range m.store.packs {
		name := filepath.Join(dir, packName(p.number, p.class))
		info, err := os.Stat(name)
		if err != nil || info.Size() <= p.synced {
			continue
		}
		lost := p.synced + m.random.Int64N(info.Size()-p.synced)
		if m.random.IntN(2) == 0 {
			err = os.Truncate(name, lost)
		} else {
			change(m.t, name, lost, make([]byte, info.Size()-lost))
		}
		if err != nil {
			m.t.Fatal(err)
		}
	}
}

// check opens the files after a crash.
func (m *model) check(dir string) {
	s, err := Open(Options{Dir: dir})
	if err != nil {
		m.t.Fatalf("open after a crash: %v", err)
	}
	defer s.Close()
	for i, b := range m.all {
		here := count(m.t, s, []Block{b}) == 1 // which also compares the content
		if m.state[i] == durable && !here {
			m.t.Errorf("durable block %d of %d bytes is lost", i, len(b.Data))
		}
	}
	if err := errors.Join(s.Put(Kept, m.all...), s.Sync()); err != nil {
		m.t.Errorf("put after a crash: %v", err)
	}
	want(m.t, s, m.all, len(m.all), "after storing all again")
}

// copyFiles copies the files of a store in use. The index may remove some of its own meanwhile.
func copyFiles(to, from string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		copied := filepath.Join(to, strings.TrimPrefix(path, from))
		if entry.IsDir() {
			return os.MkdirAll(copied, 0o700)
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return errors.Join(err, os.WriteFile(copied, data, 0o600))
	})
}
