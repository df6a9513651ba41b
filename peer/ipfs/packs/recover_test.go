package packs

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/test/testkit"
)

// image returns a copy of the files of an open store, with all its changes so far.
func image(t *testing.T, s *Store) string {
	dir := t.TempDir()
	testkit.Must(t, s.index.db.Checkpoint(filepath.Join(dir, "index-1"), pebble.WithFlushedWAL()))
	copyPacks(t, s, dir)
	return dir
}

func copyPacks(t *testing.T, s *Store, to string) {
	for _, name := range files(t, s.opts.Dir, packSuffix) {
		data, err := os.ReadFile(name)
		testkit.Must(t,
			errors.Join(err, os.WriteFile(filepath.Join(to, filepath.Base(name)), data, 0o600)))
	}
}

// A synced block stays kept, whether the index is behind the packs or ahead of them.
func TestKeptBlocksSurviveEveryOrder(t *testing.T) {
	all := blocks(t, 1, 100, 5000, 70_000)
	moved := func(lose func(path string, size int64) error) func(*testing.T, *Store) string {
		return func(t *testing.T, s *Store) string {
			put(t, s, Kept, all...)
			old := s.writers[Kept].pack
			testkit.Must(t, errors.Join(s.rotate(), s.Sync()))
			put(t, s, Cached, blocks(t, 2, 10)...)
			listed, err := s.contents(old)
			testkit.Must(t, errors.Join(err, s.rewrite(listed)))
			dir, p := image(t, s), s.writers[Kept].pack
			testkit.Must(t, lose(filepath.Join(dir, packName(p.number, Kept)), p.end))
			return dir
		}
	}
	for name, crash := range map[string]func(*testing.T, *Store) string{
		"the index has them as cached": func(t *testing.T, s *Store) string {
			dir := image(t, s)
			put(t, s, Kept, all...)
			copyPacks(t, s, dir)
			return dir
		},
		"a compaction's pack is absent": moved(func(path string, _ int64) error {
			return os.Remove(path)
		}),
		"a compaction's pack is short": moved(func(path string, size int64) error {
			return os.Truncate(path, size/2)
		}),
		"a compaction's pack has zeros": moved(func(path string, size int64) error {
			return errors.Join(os.Truncate(path, size/2), os.Truncate(path, size))
		}),
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, t.TempDir())
			put(t, s, Cached, all...)
			s = openStore(t, crash(t, s))
			_, errCached := s.Evict(t.Context(), math.MaxInt64)
			_, errKept := s.Reclaim(t.Context(), SweptWaste)
			testkit.Must(t, errors.Join(errCached, errKept))
			want(t, s, all, len(all), "after the crash")
		})
	}
}
