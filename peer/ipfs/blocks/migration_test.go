package blocks

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-datastore"
	flatfs "github.com/ipfs/go-ds-flatfs"

	"github.com/underlay/underlay/peer/ipfs/blockfiles"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// storeBefore stores a block of each size in the formats before packs: one in flatfs, small ones in
// Pebble, large ones in a file.
func storeBefore(t testing.TB, repo string, sizes []int) {
	t.Helper()
	flat, err := flatfs.CreateOrOpen(filepath.Join(repo, "blocks"), flatfs.IPFS_DEF_SHARD, true)
	if err != nil {
		t.Fatal(err)
	}
	db, err := pebble.Open(filepath.Join(repo, "underlay-blocks/index"),
		&pebble.Options{FormatMajorVersion: pebble.FormatTableFormatV6})
	if err != nil {
		t.Fatal(err)
	}
	var file []byte
	for i, size := range sizes {
		key, data := content(t, byte(i), size)
		entry := append([]byte{0}, data...)
		if size > 32<<10 {
			entry = binary.BigEndian.AppendUint32([]byte{1}, 1)
			entry = binary.BigEndian.AppendUint64(entry, uint64(len(file)))
			entry = binary.BigEndian.AppendUint32(entry, uint32(size))
			file = append(file, data...)
			file = append(file, make([]byte, 4096-len(file)%4096)...)
		}
		if i == 0 {
			err = errors.Join(err, flat.Put(t.Context(), key, data))
		} else {
			err = errors.Join(err, db.Set(append([]byte{'b'}, key.String()...), entry, nil))
		}
	}
	name := filepath.Join(repo, "underlay-blocks/00000001.blocks")
	if err := errors.Join(err, db.Close(), flat.Close(), os.WriteFile(name, file, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// damage changes a byte in each copy of some content below a directory.
func damage(t testing.TB, dir string, data []byte) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		at := bytes.Index(raw, data)
		if err != nil || at < 0 {
			return err
		}
		raw[at] ^= 1
		return os.WriteFile(path, raw, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func awaitMigration(t testing.TB, repo string) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		left, err := blockfiles.Exists(repo)
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("blocks in the earlier format are left: %t, %v", left, err)
		}
		if !left {
			return
		}
	}
}

// Blocks of an earlier build are readable at once, and migrate. Damaged and lost ones count as
// missing and are not served.
func TestBlocksOfEarlierFormatsMigrate(t *testing.T) {
	sizes := []int{1000, 0, 1, 2000, 100_000, 1 << 20, 50_000}
	for name, c := range map[string]struct {
		harm func(repo string) error
		lost []int // indexes into sizes
	}{
		"whole": {func(string) error { return nil }, nil},
		"damaged": {func(repo string) error {
			_, data := content(t, 6, sizes[6])
			damage(t, repo, data)
			return nil
		}, []int{6}},
		"without a file": {func(repo string) error {
			return os.Remove(filepath.Join(repo, "underlay-blocks/00000001.blocks"))
		}, []int{4, 5, 6}},
	} {
		t.Run(name, func(t *testing.T) {
			repo := t.TempDir()
			storeBefore(t, repo, sizes)
			if err := c.harm(repo); err != nil {
				t.Fatal(err)
			}
			s := open(t, repo, Limits{})
			check := func() {
				t.Helper()
				for i, size := range sizes {
					key, data := content(t, byte(i), size)
					got, err := s.Get(t.Context(), key)
					if slices.Contains(c.lost, i) {
						if !errors.Is(err, datastore.ErrNotFound) {
							t.Errorf("lost block of %d bytes: got %d, %v", size, len(got), err)
						}
					} else if err != nil || !bytes.Equal(got, data) {
						t.Errorf("block of %d bytes: got %d, %v", size, len(got), err)
					}
				}
			}
			check()
			awaitMigration(t, repo)
			check()
			if missing := s.Stats().Missing; missing != int64(len(c.lost)) {
				t.Errorf("%d blocks are missing instead of %d", missing, len(c.lost))
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = open(t, repo, Limits{})
			check()
		})
	}
}

// A read finds its block even if the migration ends right after the first lookup in the packs.
func TestMigrationEndsDuringARead(t *testing.T) {
	repo, sizes := t.TempDir(), []int{1000, 1 << 20, 1 << 20, 50_000}
	storeBefore(t, repo, sizes)
	key, _ := content(t, 3, sizes[3])
	hash, err := hashOf(key)
	testkit.Must(t, err)
	s := open(t, repo, Limits{})
	size, err := readFromTiers(s, hash, func() (int, error) {
		defer awaitMigration(t, repo)
		return s.Size(packs.Kept, hash)
	}, s.migration.Size, s.Adopted.size)
	if size != sizes[3] || err != nil {
		t.Errorf("got a size of %d, %v; want %d", size, err, sizes[3])
	}
}

// Block files without their index stay untouched until an operator decides.
func TestEarlierFormatWithoutIndex(t *testing.T) {
	repo := t.TempDir()
	storeBefore(t, repo, []int{1000, 100_000})
	if err := os.RemoveAll(filepath.Join(repo, "underlay-blocks/index")); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the first attempt must not enable the second
		if _, err := Open(Options{Repo: repo, Logger: slog.New(slog.DiscardHandler)}); err == nil ||
			!strings.Contains(err.Error(), "move") {
			t.Fatalf("opened without it: %v", err)
		}
	}
}

// Blocks that are deleted while they migrate stay deleted, and do not count as lost.
func TestDeletedBlocksDoNotMigrate(t *testing.T) {
	sizes := slices.Repeat([]int{3000}, 250)
	for range 5 {
		repo := t.TempDir()
		storeBefore(t, repo, sizes)
		s := open(t, repo, Limits{})
		for i, size := range sizes {
			key, _ := content(t, byte(i), size)
			if err := s.Delete(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		awaitMigration(t, repo)
		for i, size := range sizes {
			key, _ := content(t, byte(i), size)
			if has, err := s.Has(t.Context(), key); has || err != nil {
				t.Errorf("deleted block %d: has %t, %v", i, has, err)
			}
		}
		if missing := s.Stats().Missing; missing != 0 {
			t.Errorf("%d deleted blocks count as missing", missing)
		}
	}
}
