package packs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multihash"
)

func openStore(t testing.TB, dir string) *Store {
	t.Helper()
	s, err := Open(Options{Dir: dir, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() }) // closing twice does no harm
	return s
}

func closeStore(t testing.TB, s *Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// block makes a block of random content.
func block(t testing.TB, r *rand.ChaCha8, size int) Block {
	t.Helper()
	data := make([]byte, size)
	_, _ = r.Read(data)
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return Block{Hash: hash, Codec: cid.Raw, Data: data}
}

func blocks(t testing.TB, seed byte, sizes ...int) []Block {
	t.Helper()
	r := rand.NewChaCha8([32]byte{seed})
	all := make([]Block, len(sizes))
	for i, size := range sizes {
		all[i] = block(t, r, size)
	}
	return all
}

// mixed are sizes of blocks of all kinds, many in all.
func mixed(n int) []int {
	sizes := make([]int, n)
	for i := range sizes {
		sizes[i] = []int{20, 10, 1000, 40_000, 256 << 10, 1 << 20}[i%6]
	}
	return sizes
}

func put(t testing.TB, s *Store, class Class, all ...Block) {
	t.Helper()
	if err := errors.Join(s.Put(class, all...), s.Sync()); err != nil {
		t.Fatal(err)
	}
}

// count returns how many of the blocks are here, and fails the test for wrong content.
func count(t testing.TB, s *Store, all []Block) (here int) {
	t.Helper()
	for _, b := range all {
		got, err := s.Get(Cached, b.Hash)
		size, errSize := s.Size(Cached, b.Hash)
		switch {
		case err == nil && errSize == nil && bytes.Equal(got, b.Data) && size == len(b.Data):
			here++
		case !errors.Is(err, ErrNotFound) || !errors.Is(errSize, ErrNotFound):
			t.Errorf("%s: %d bytes of %d, size %d, %v, %v", b.Hash.B58String(), len(got), len(b.Data), size,
				err, errSize)
		}
	}
	return here
}

func want(t testing.TB, s *Store, all []Block, n int, when string) {
	t.Helper()
	if here := count(t, s, all); here != n {
		t.Errorf("%s: %d of %d blocks are here instead of %d", when, here, len(all), n)
	}
}

func files(t testing.TB, dir, suffix string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names
}

// change overwrites a part of a file.
func change(t testing.TB, name string, at int64, data []byte) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteAt(data, at)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestBlocksAreHereAfterARestart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data[1]")
	s := openStore(t, dir)
	all := blocks(t, 1, append(mixed(399), 0)...)
	put(t, s, Kept, all[:200]...)
	put(t, s, Kept, all[100:]...)
	want(t, s, all, 400, "before a restart")
	closeStore(t, s)
	s = openStore(t, dir)
	want(t, s, all, 400, "after a restart")
	more := blocks(t, 2, 5, 5)
	put(t, s, Kept, more...)
	if packs := files(t, dir, packSuffix); len(packs) != 2 {
		t.Errorf("the last pack is not used after a restart: %v", packs)
	}
	want(t, s, append(all, more...), 402, "after another put")
}

// Other tools can read a pack. Only kept copies that this process has made need no check.
func TestStored(t *testing.T) {
	dir, all := t.TempDir(), blocks(t, 1, 1000, 2000, 3000)
	s := openStore(t, dir)
	put(t, s, Kept, all[0])
	put(t, s, Cached, all[1])
	if size, err := s.Stored(all[0].Hash); err != nil || size != 1000 {
		t.Errorf("the kept block has %d bytes, %v", size, err)
	}
	for _, b := range all[1:] {
		if size, err := s.Stored(b.Hash); !errors.Is(err, ErrNotFound) {
			t.Errorf("a cached or absent block has %d bytes, %v", size, err)
		}
	}
	closeStore(t, s)
	if size, err := openStore(t, dir).Stored(all[0].Hash); !errors.Is(err, ErrNotFound) {
		t.Errorf("a block of an earlier process has %d bytes, %v", size, err)
	}
}

func TestPackIsCAR(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, 10, 1000, 40_000, 256<<10, 1<<20, 10, 200)
	all[3].Codec = cid.DagProtobuf
	put(t, s, Kept, all...)
	f, err := os.Open(files(t, dir, packSuffix)[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := car.NewBlockReader(f) // checks each hash
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		b, err := r.Next()
		if err != nil || b.Cid() != cid.NewCidV1(all[i].Codec, all[i].Hash) {
			t.Fatalf("block %d is %v, %v", i, b, err)
		}
	}
}

func TestLostIndexIsRebuilt(t *testing.T) {
	harms := map[string]func(t *testing.T, index string){
		"directory": func(t *testing.T, index string) { removeAll(t, index) },
		"marker":    func(t *testing.T, index string) { removeMatching(t, index, "marker.manifest") },
		"manifest":  func(t *testing.T, index string) { removeMatching(t, index, "MANIFEST-") },
		"tables":    func(t *testing.T, index string) { removeMatching(t, index, ".sst") },
	}
	for name, harm := range harms {
		for _, lists := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, lists %t", name, lists), func(t *testing.T) {
				dir := t.TempDir()
				s := openStore(t, dir)
				all := blocks(t, 1, mixed(24)...)
				put(t, s, Kept, all[:12]...)
				endPack(t, s)
				put(t, s, Kept, all[12:]...)
				if err := s.index.db.Flush(); err != nil {
					t.Fatal(err)
				}
				index := s.indexDir(s.index.number)
				closeStore(t, s)
				harm(t, index)
				if !lists {
					removeMatching(t, dir, listSuffix)
				}
				s = openStore(t, dir)
				want(t, s, all, len(all), "after the rebuild")
				put(t, s, Kept, blocks(t, 3, 100)...)
			})
		}
	}
}

func removeAll(t testing.TB, path string) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
}

func removeMatching(t testing.TB, dir, part string) {
	t.Helper()
	removed := 0
	for _, name := range files(t, dir, "") {
		if strings.Contains(filepath.Base(name), part) {
			removeAll(t, name)
			removed++
		}
	}
	if removed == 0 {
		t.Fatalf("%s has no %s", dir, part)
	}
}

// A damaged index is rebuilt while the store is in use.
func TestDamagedIndexIsRebuilt(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, slices.Repeat([]int{100}, 2000)...)
	for i := 0; i < len(all); i += 100 {
		put(t, s, Kept, all[i:i+100]...)
	}
	if err := s.index.db.Flush(); err != nil {
		t.Fatal(err)
	}
	index := s.indexDir(s.index.number)
	closeStore(t, s)
	for _, table := range files(t, index, ".sst") {
		info, err := os.Stat(table)
		if err != nil {
			t.Fatal(err)
		}
		change(t, table, info.Size()/3, []byte("not what was there"))
	}
	s = openStore(t, dir)
	want(t, s, all, len(all), "with a damaged index")
	if s.Stats().Rebuilds == 0 {
		t.Error("the index was not rebuilt")
	}
	put(t, s, Kept, blocks(t, 2, 100)...)
}

func TestDamagedBlock(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(60)...)
	put(t, s, Kept, all...)
	at, err := s.find(all[9].Hash)
	if err != nil {
		t.Fatal(err)
	}
	change(t, s.path(at.pack, at.class), int64(at.offset)+5, []byte{all[9].Data[5] ^ 4})
	for range 2 {
		want(t, s, all, 59, "with a damaged block")
	}
	if found := s.Stats().Damaged; found != 1 {
		t.Errorf("%d damages were reported", found)
	}
	// As "ipfs repo verify --drop" does.
	if err := s.Delete(all[9].Hash); err != nil || s.Stats().Missing != 1 {
		t.Errorf("%d blocks are missing after removing the damaged one, %v", s.Stats().Missing, err)
	}
	put(t, s, Kept, all[9])
	want(t, s, all, 60, "after storing it again")
}

// Storing a block again repairs a damaged copy that no read has found yet.
func TestPutMendsSilentDamage(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, 50_000, 100)
	put(t, s, Kept, all...)
	for _, b := range all {
		at, err := s.find(b.Hash)
		if err != nil {
			t.Fatal(err)
		}
		change(t, s.path(at.pack, at.class), int64(at.offset), []byte{b.Data[0] + 1})
	}
	put(t, s, Kept, all...)
	want(t, s, all, 2, "after storing them again")
}

// A gateway read of a damaged block of a pin fetches it again. The block must stay a kept one.
func TestCachedPutRepairsKeptBlock(t *testing.T) {
	s := openStore(t, t.TempDir())
	all := blocks(t, 1, 50_000)
	put(t, s, Kept, all...)
	at, err := s.find(all[0].Hash)
	if err != nil {
		t.Fatal(err)
	}
	change(t, s.path(at.pack, at.class), int64(at.offset), []byte{all[0].Data[0] + 1})
	want(t, s, all, 0, "with a damaged block")
	put(t, s, Cached, all...)
	if at, err = s.find(all[0].Hash); err != nil || at.class != Kept {
		t.Errorf("the block is now of class %d: %v", at.class, err)
	}
	want(t, s, all, 1, "after a cached put has stored it again")
}

func TestLostPack(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := threePacks(t, s)
	closeStore(t, s)
	names := files(t, dir, packSuffix)
	last := names[len(names)-1]
	removeAll(t, last)
	s = openStore(t, dir)
	here := count(t, s, all)
	if here == 0 || here == len(all) {
		t.Fatalf("%d of %d blocks are here without %s", here, len(all), last)
	}
	fresh := blocks(t, 2, mixed(12)...)
	put(t, s, Kept, fresh...)
	if _, err := os.Stat(last); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the number of %s was used again: %v", last, err)
	}
	want(t, s, fresh, 12, "beside a lost pack")
	for _, b := range all {
		put(t, s, Kept, b)
	}
	want(t, s, all, len(all), "after storing all again")
}

func TestReclaimGivesSpaceBack(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := threePacks(t, s)
	before := s.Stats().Kept
	var kept, gone []Block
	for i, b := range all {
		if i%10 == 0 {
			kept = append(kept, b)
			continue
		}
		gone = append(gone, b)
		if err := s.Delete(b.Hash); err != nil {
			t.Fatal(err)
		}
	}
	freed, err := s.Reclaim(t.Context(), 0.1)
	if err != nil {
		t.Fatal(err)
	}
	onDisk := int64(0)
	for _, name := range files(t, dir, packSuffix) {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		onDisk += info.Size()
	}
	if after := s.Stats().Kept; after > before/8 || onDisk != after || freed < before/2 {
		t.Errorf("%d bytes before, %d after, %d on the disk, %d freed", before, after, onDisk, freed)
	}
	want(t, s, kept, len(kept), "after freeing space")
	want(t, s, gone, 0, "after freeing space")
	closeStore(t, s)
	s = openStore(t, dir)
	want(t, s, kept, len(kept), "after a restart")
	want(t, s, gone, 0, "after a restart")
}

// Eviction removes the oldest cached blocks, and no block that a pin or an upload has used.
func TestEvictSparesWhatIsKept(t *testing.T) {
	s := openStore(t, t.TempDir())
	all := blocks(t, 1, mixed(60)...)
	for some := range slices.Chunk(all[:54], 6) {
		put(t, s, Cached, some...)
		endPack(t, s)
	}
	sealed := s.Stats().Cached
	put(t, s, Cached, all[54:]...)
	current := s.Stats().Cached - sealed
	read, stored, sized := all[:6], all[6:12], all[12:18]
	for i := range read {
		_, errRead := s.Get(Kept, read[i].Hash)
		_, errSize := s.Size(Kept, sized[i].Hash)
		if err := errors.Join(errRead, errSize, s.Put(Kept, stored[i])); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Evict(t.Context(), 1<<40); err != nil {
		t.Fatal(err)
	}
	want(t, s, all[:18], 18, "after an eviction")
	if left := count(t, s, all[18:54]); left != 0 {
		t.Errorf("%d old cached blocks are left", left)
	}
	if stats := s.Stats(); stats.Cached > current {
		t.Errorf("%d cached bytes are left", stats.Cached)
	}
}

func TestFailedSync(t *testing.T) {
	s := openStore(t, t.TempDir())
	put(t, s, Kept, blocks(t, 1, 100)...)
	_ = s.fail(errors.New("no disk"))
	if err := s.Put(Kept, blocks(t, 2, 100)...); !errors.Is(err, ErrFailed) {
		t.Errorf("put: %v", err)
	}
	if err := s.Sync(); !errors.Is(err, ErrFailed) {
		t.Errorf("sync: %v", err)
	}
}

func TestEach(t *testing.T) {
	s := openStore(t, t.TempDir())
	all := blocks(t, 1, mixed(60)...)
	put(t, s, Kept, all...)
	sizes := make(map[string]int)
	err := s.Each(context.Background(), func(hash multihash.Multihash, size int) error {
		sizes[string(hash)] = size
		return nil
	})
	if err != nil || len(sizes) != len(all) {
		t.Errorf("%d blocks, %v", len(sizes), err)
	}
	for _, b := range all {
		if size, ok := sizes[string(b.Hash)]; !ok || size != len(b.Data) {
			t.Errorf("%s: %d bytes, %t", b.Hash.B58String(), size, ok)
		}
	}
}
