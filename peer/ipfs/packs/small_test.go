package packs

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// endPack closes the current packs as a crash does. They take no more blocks.
func endPack(t testing.TB, s *Store) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.rotate(); err != nil {
		t.Fatal(err)
	}
}

func TestSmallPacksMerge(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(120)...)
	for i := range 20 {
		put(t, s, []Class{Kept, Cached}[i%2], all[6*i:6*i+6]...)
		endPack(t, s)
	}
	if err := s.Merge(t.Context()); err != nil {
		t.Fatal(err)
	}
	if packs := files(t, dir, packSuffix); len(packs) > 4 {
		t.Errorf("%d packs are left", len(packs))
	}
	want(t, s, all, 120, "after merging")
	if stats := s.Stats(); stats.Cached == 0 || stats.Kept == 0 {
		t.Errorf("a class is gone: %+v", stats)
	}
	closeStore(t, s)
	want(t, openStore(t, dir), all, 120, "after a restart")
}

// A pack of tiny blocks is full by their number. It takes no more after a restart, and does not
// count as small.
func TestPacksOfTinyBlocks(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	const perPack = maxListBytes / usualItem
	all := blocks(t, 1, slices.Repeat([]int{16}, (maxSmallPacks+1)*(perPack+1))...)
	for some := range slices.Chunk(all, 4096) {
		put(t, s, Kept, some...)
	}
	closeStore(t, s)
	s = openStore(t, dir)
	before := files(t, dir, packSuffix)
	if err := s.Merge(t.Context()); err != nil {
		t.Fatal(err)
	}
	if after := files(t, dir, packSuffix); len(before) != maxSmallPacks+1 ||
		!slices.Equal(before, after) {
		t.Errorf("the packs are %v, and after merging %v", before, after)
	}
	put(t, s, Kept, blocks(t, 2, 16)...)
	if packs := files(t, dir, packSuffix); len(packs) != len(before)+1 {
		t.Errorf("a full pack has taken another block: %v", packs)
	}
}

// unread returns the packs that a start after a crash would read, and the directory after that
// crash.
func unread(t testing.TB, s *Store) (numbers []uint32, dir string) {
	t.Helper()
	if err := s.index.db.LogData(nil, pebble.Sync); err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(t.TempDir(), "after")
	if err := copyFiles(dir, s.opts.Dir); err != nil {
		t.Fatal(err)
	}
	after := &Store{opts: Options{Dir: dir, Logger: s.opts.Logger}}
	x, err := after.openPebble(1)
	if err != nil {
		t.Fatal(err)
	}
	records, err := readPackRecords(x.db)
	for number, a := range records {
		if a.synced < a.end {
			numbers = append(numbers, number)
		}
	}
	if err := errors.Join(err, x.db.Close()); err != nil {
		t.Fatal(err)
	}
	return numbers, dir
}

// After a crash, a start reads only data that may not be on the disk, and only once. A store may
// have terabytes.
func TestStartsAfterCrashesReadLittle(t *testing.T) {
	s := openStore(t, t.TempDir())
	for i := range 3 {
		if err := s.Put(Kept, blocks(t, byte(i), mixed(5)...)...); err != nil {
			t.Fatal(err)
		}
		endPack(t, s)
	}
	numbers, dir := unread(t, s)
	if len(numbers) != 3 {
		t.Errorf("before a sync: %v", numbers)
	}
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	if numbers, _ := unread(t, s); len(numbers) > 0 {
		t.Errorf("after a sync: %v", numbers)
	}
	if numbers, _ := unread(t, openStore(t, dir)); len(numbers) > 0 {
		t.Errorf("after a crash and a start: %v", numbers)
	}
}

// A pack whose file is missing counts as one damage, however many blocks it has.
func TestLostPackIsReportedOnce(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(30)...)
	put(t, s, Kept, all...)
	endPack(t, s)
	if err := os.Remove(files(t, dir, packSuffix)[0]); err != nil {
		t.Fatal(err)
	}
	want(t, s, all, 0, "without their pack")
	if stats := s.Stats(); stats.Damaged != 1 || stats.Missing != 30 {
		t.Errorf("%d damages, %d blocks missing", stats.Damaged, stats.Missing)
	}
	put(t, s, Kept, all...)
	want(t, s, all, 30, "after storing them again")
	if left := files(t, dir, listSuffix); len(left) > 1 {
		t.Error(left)
	}
}

// The first call that needs a lost pack notices the loss and continues.
func TestLostPackStopsNobody(t *testing.T) {
	for name, use := range map[string]func(*Store) error{
		"reclaim": func(s *Store) error { _, err := s.Reclaim(t.Context(), -1); return err },
		"sweep":   func(s *Store) error { _, err := s.Free(t.Context(), before(0), MaxPackSize); return err },
		"evict":   func(s *Store) error { _, err := s.Evict(t.Context(), MaxPackSize); return err },
		"verify":  func(s *Store) error { return s.Verify(t.Context(), noThrottle, func(Progress) {}) },
		"rebuild": func(s *Store) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.replaceIndex(s.index, pebble.ErrCorruption)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir)
			lost, other := blocks(t, 1, mixed(30)...), blocks(t, 2, mixed(30)...)
			class := Kept
			if name == "evict" {
				class = Cached
			}
			put(t, s, class, lost...)
			endPack(t, s)
			if err := os.Remove(files(t, dir, packSuffix)[0]); err != nil {
				t.Fatal(err)
			}
			put(t, s, Kept, other...)
			if err := use(s); err != nil {
				t.Error(err)
			}
			if found := s.Stats().Damaged; found != 1 {
				t.Errorf("%d damages were reported", found)
			}
			want(t, s, lost, 0, "without their pack")
			want(t, s, other, 30, "of another pack")
		})
	}
}

// Reads of an open file continue after its removal, so only a check finds it before the next start.
func TestRemovedOpenPackIsFound(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(30)...)
	put(t, s, Kept, all...)
	want(t, s, all, 30, "before") // opens the pack
	if err := s.FindLost(); err != nil || s.Stats().Missing != 0 {
		t.Errorf("%d whole blocks are missing, %v", s.Stats().Missing, err)
	}
	if err := os.Remove(files(t, dir, packSuffix)[0]); err != nil {
		t.Fatal(err)
	}
	if err := s.FindLost(); err != nil || s.Stats().Missing != 30 {
		t.Errorf("%d blocks are missing, %v", s.Stats().Missing, err)
	}
	put(t, s, Kept, all...)
	want(t, s, all, 30, "after storing them again")
	if err := os.Rename(dir, dir+".unmounted"); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Mkdir(dir, 0o700), s.FindLost()); err == nil || s.Stats().Missing != 0 {
		t.Errorf("%d blocks are missing without the volume, %v", s.Stats().Missing, err)
	}
	if err := errors.Join(os.Remove(dir), os.Rename(dir+".unmounted", dir)); err != nil {
		t.Fatal(err)
	}
}

// A start reports a shortened or lost pack once.
func TestHarmedPackAtTheStart(t *testing.T) {
	for name, harm := range map[string]func(file string) error{
		"cut":     func(file string) error { return os.Truncate(file, 100_000) },
		"emptied": func(file string) error { return os.Truncate(file, 0) },
		"removed": os.Remove,
		"a link to nowhere": func(file string) error {
			return errors.Join(os.Remove(file), os.Symlink("nowhere", file))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir)
			all := blocks(t, 1, mixed(30)...)
			put(t, s, Kept, all...)
			closeStore(t, s)
			if err := harm(files(t, dir, packSuffix)[0]); err != nil {
				t.Fatal(err)
			}
			for _, reports := range []int64{1, 0} {
				s = openStore(t, dir)
				if stats := s.Stats(); stats.Damaged != reports || stats.Missing == 0 {
					t.Errorf("%d damages instead of %d, %d blocks missing", stats.Damaged, reports, stats.Missing)
				}
				closeStore(t, s)
			}
			s = openStore(t, dir)
			put(t, s, Kept, all...)
			want(t, s, all, 30, "after storing them again")
			closeStore(t, s)
			if packs, lists := files(t, dir, packSuffix),
				files(t, dir, listSuffix); len(lists) > len(packs) {
				t.Errorf("packs %v, lists %v", packs, lists)
			}
		})
	}
}

// An operator may move packs to another disk and link them.
func TestPackBehindALink(t *testing.T) {
	dir, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "moved")
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(30)...)
	put(t, s, Kept, all...)
	closeStore(t, s)
	pack := files(t, dir, packSuffix)[0]
	if err := errors.Join(os.Rename(pack, elsewhere), os.Symlink(elsewhere, pack)); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, dir)
	want(t, s, all, 30, "behind a link")
	if found := s.Stats().Damaged; found != 0 {
		t.Errorf("%d damages were reported", found)
	}
}

// Sync fails if a pack was removed before its blocks were synced.
func TestSyncOfARemovedPackFails(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, mixed(12)...)
	if err := errors.Join(s.Put(Kept, all...), os.Remove(files(t, dir, packSuffix)[0])); err != nil {
		t.Fatal(err)
	}
	if err := s.Sync(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("sync: %v", err)
	}
	put(t, s, Kept, all...)
	want(t, s, all, 12, "after storing them again")
}

// failingReader is a file with one byte that the disk cannot read.
type failingReader struct {
	io.ReaderAt
	at int64
}

func (f failingReader) ReadAt(b []byte, at int64) (int, error) {
	if at <= f.at && f.at < at+int64(len(b)) {
		return 0, syscall.EIO
	}
	return f.ReaderAt.ReadAt(b, at)
}

func TestScanGoesOnBehindABadSector(t *testing.T) {
	var text strings.Builder
	all := blocks(t, 1, mixed(24)...)
	for _, b := range all {
		text.Write(sectionHead(b.Codec, b.Hash, len(b.Data)))
		text.Write(b.Data)
	}
	end := int64(text.Len())
	file := zeroFillReader{failingReader{strings.NewReader(text.String()), end / 2}}
	whole, _, err := scanSections(file, 0, end)
	if err != nil || len(whole) != 23 {
		t.Errorf("%d blocks, %v", len(whole), err)
	}
}
