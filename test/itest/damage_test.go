package itest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// TestDamagedDisk damages the disk of a stopped peer in several ways. After its start the peer
// serves no wrong byte, and repairs all content within a minute.
func TestDamagedDisk(t *testing.T) {
	t.Parallel()
	c := Start(t)
	victim, random := c.Peers[2], rand.New(rand.NewPCG(testkit.Seed(t), 0))
	files := make(map[string][]byte)
	for i := range testkit.Scaled(48, 1500) {
		content := testkit.Noise(uint64(5000+i), []int{100, 5_000, 70_000, 1 << 20}[i%4])
		cid := c.add(c.Peers[i%3], content, "cid-version=1")
		files[cid] = content
	}
	for cid := range files {
		Eventually(t, time.Minute, func() error { return victim.PinnedOn(cid, 3) })
	}
	data := filepath.Join(victim.dir, "data")
	node := filepath.Join(data, "ipfs")
	for _, damage := range []struct {
		name string
		do   func() error
	}{
		{"flipped bits", func() error { return flipBits(random, testkit.Scaled(300, 1000), data) }},
		{"damaged consensus log", func() error {
			return flipEach(random, filepath.Join(data, "cluster", "log"))
		}},
		{"damaged consensus state", func() error {
			return flipEach(random, filepath.Join(data, "cluster", "state"))
		}},
		{"lost pack", func() error { return lose(filepath.Join(node, "packs"), ".car", 1) }},
		{"lost index", func() error { return lose(filepath.Join(node, "packs"), "index-", -1) }},
		{"lost index and pack", func() error {
			return errors.Join(lose(filepath.Join(node, "packs"), "index-", -1),
				lose(filepath.Join(node, "packs"), ".car", 1))
		}},
		{"truncated pack", func() error { return cutTail(filepath.Join(node, "packs")) }},
		{"no blocks", func() error { return os.RemoveAll(filepath.Join(node, "packs")) }},
		{"no local pins", func() error { return os.RemoveAll(filepath.Join(node, "underlay-pins")) }},
		{"damaged databases", func() error {
			return errors.Join(lose(filepath.Join(node, "underlay-pins"), ".sst", 1),
				lose(filepath.Join(node, "datastore"), "MANIFEST", 1))
		}},
	} {
		t.Run(damage.name, func(t *testing.T) {
			c.Stop(victim)
			if err := damage.do(); err != nil {
				t.Fatal(err)
			}
			c.Restart(victim)
			Eventually(t, time.Minute, func() error { return health(victim) })
			status, err := victim.consensus()
			if err != nil {
				t.Fatal(err)
			}
			victim.ID = status.ID // it may have joined as a new member
			began := time.Now()
			victim.expectNoWrongBytes(t, files)
			Eventually(t, time.Minute, func() error { return victim.hasAll(files) })
			t.Logf("all content repaired after %s", time.Since(began).Round(time.Millisecond))
		})
	}
}

// expectNoWrongBytes reads all files through the gateway. Requests may fail while blocks are
// missing.
func (p *Peer) expectNoWrongBytes(t *testing.T, files map[string][]byte) {
	t.Helper()
	for cid, content := range files {
		if got, err := p.Fetch("/ipfs/" + cid); err == nil && string(got) != string(content) {
			t.Errorf("the gateway serves %s with wrong content: %d bytes, want %d", cid, len(got),
				len(content))
		}
	}
}

// hasAll returns nil if the peer's own node has all files and no damaged blocks.
func (p *Peer) hasAll(files map[string][]byte) error {
	out, err := p.post("/ipfs/verify", "")
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	var last struct{ Damaged int }
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &last); err != nil || last.Damaged > 0 {
		return fmt.Errorf("%d blocks are damaged, %v", last.Damaged, err)
	}
	for cid, content := range files {
		if got, err := p.NodeRPC("cat", cid, "offline=true"); err != nil || got != string(content) {
			return fmt.Errorf("%s on %s: %d bytes of %d: %v", cid, p.Name, len(got), len(content), err)
		}
	}
	return nil
}

// flipBits flips n random bits in the files below a directory.
func flipBits(random *rand.Rand, n int, dir string) error {
	type file struct {
		name string
		end  int64 // sum of all sizes up to this file
	}
	var files []file
	total := int64(0)
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Size() > 0 {
			total += info.Size()
			files = append(files, file{path, total})
		}
		return err
	})
	for range n {
		if err != nil {
			return err
		}
		at := random.Int64N(total)
		i, _ := slices.BinarySearchFunc(files, at+1, func(f file, at int64) int {
			return cmp.Compare(f.end, at)
		})
		err = flipBit(files[i].name, files[i].end-at-1, 1<<random.IntN(8))
	}
	return err
}

// flipEach flips one bit in each file below a directory.
func flipEach(random *rand.Rand, dir string) error {
	return filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		content = bytes.TrimRight(content, "\x00")
		if err != nil || len(content) == 0 {
			return err
		}
		return flipBit(path, random.Int64N(int64(len(content))), 1<<random.IntN(8))
	})
}

func flipBit(name string, at int64, bit byte) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	one := make([]byte, 1)
	_, err = f.ReadAt(one, at)
	one[0] ^= bit
	if err == nil {
		_, err = f.WriteAt(one, at)
	}
	return errors.Join(err, f.Close())
}

// lose removes the first entries of a directory whose names contain part. most limits their number;
// -1 removes all.
func lose(dir, part string, most int) error {
	entries, err := os.ReadDir(dir)
	lost := 0
	for _, e := range entries {
		if strings.Contains(e.Name(), part) && lost != most {
			lost++
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	if lost == 0 {
		err = errors.Join(err, fmt.Errorf("%s has no entry with %s in its name", dir, part))
	}
	return err
}

// cutTail truncates the first pack to half of its size.
func cutTail(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".car" {
			info, err := e.Info()
			if err != nil {
				return err
			}
			return os.Truncate(filepath.Join(dir, e.Name()), info.Size()/2)
		}
	}
	return errors.Join(err, fmt.Errorf("%s has no pack", dir))
}
