package blocks

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/testkit"
)

func open(t testing.TB, repo string, limits Limits) *Store {
	t.Helper()
	s, err := Open(Options{Repo: repo, Limits: limits,
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	testkit.Must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// content returns a block of some size, and its key. Blocks of different marks differ.
func content(t testing.TB, mark byte, size int) (datastore.Key, []byte) {
	t.Helper()
	data := bytes.Repeat([]byte{mark}, size)
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	testkit.Must(t, err)
	return dshelp.MultihashToDsKey(hash), data
}

// An operator may link the packs to another volume. The space of that volume counts.
func TestPacksOnAnotherVolume(t *testing.T) {
	repo, volume := t.TempDir(), testkit.OtherVolume(t)
	free := func(dir string) int64 {
		var disk unix.Statfs_t
		if err := unix.Statfs(dir, &disk); err != nil {
			t.Skip(err)
		}
		return int64(disk.Bavail) * int64(disk.Bsize)
	}
	if here, there := free(repo), free(volume); max(here, there)-min(here, there) < 2*minFree {
		t.Skipf("%s has as much space as %s", volume, repo)
	}
	testkit.Must(t, os.Symlink(volume, filepath.Join(repo, Dir)))
	got, err := open(t, repo, Limits{}).FreeSpace()
	if want := max(free(volume)-minFree, 0); err != nil || got < want-minFree || got > want+minFree {
		t.Errorf("there is space for %d bytes instead of %d, %v", got, want, err)
	}
}

// A full store removes cached blocks. It refuses new kept ones, and keeps those that it has.
func TestFullStore(t *testing.T) {
	const size, most = 1 << 20, 100 << 20
	s := open(t, t.TempDir(), Limits{Max: most})
	put := func(ctx context.Context, mark int) error {
		key, data := content(t, byte(mark), size+mark)
		return s.Put(ctx, key, data)
	}
	for i := range 132 { // one pack is evicted, and the next one is left for the kept blocks to evict
		if err := put(CacheOnly(t.Context()), i); err != nil {
			t.Fatalf("cached block %d: %v", i, err)
		}
	}
	if used := s.Stats().Used(); used > most || used < most/3 {
		t.Errorf("cached blocks take %d of %d bytes", used, most)
	}
	kept := 0
	var err error
	for ; err == nil; kept++ {
		err = put(t.Context(), 1000+kept)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("block %d: %v", kept, err)
	}
	if used := s.Stats(); used.Used() > most || used.Cached > 64<<20 || kept < 80 {
		t.Errorf("%d kept blocks, %+v", kept, used)
	}
	if err := put(t.Context(), 1000); err != nil {
		t.Errorf("put a block that is here: %v", err)
	}
	if err := put(CacheOnly(t.Context()), 5000); err != nil {
		t.Errorf("cached block in a full store: %v", err)
	}
	for i := range kept - 1 {
		key, data := content(t, byte(1000+i), size+1000+i)
		if got, err := s.Get(t.Context(), key); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("kept block %d: %v", i, err)
		}
	}
}

// overflowWrite is a write with an overflow that must not be used.
type overflowWrite struct{ Write }

func (overflowWrite) Overflow() Overflow { return struct{ Overflow }{} }

// A write must not skip a block that a full store cannot take out of its cache.
func TestCachedBlockOfAFullStoreIsAbsentForAWrite(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, Limits{})
	key, data := content(t, 1, 1000)
	testkit.Must(t, s.Put(CacheOnly(t.Context()), key, data))
	testkit.Must(t, s.Close())
	s = open(t, dir, Limits{Max: 1}) // its cache is locked, so the block stays
	write := WithWrite(t.Context(), overflowWrite{})
	if has, err := s.Has(write, key); has || err != nil {
		t.Errorf("the write finds the block: %t, %v", has, err)
	}
	if got, err := s.Get(write, key); !bytes.Equal(got, data) {
		t.Errorf("the write cannot read the block: %v", err)
	}
}
