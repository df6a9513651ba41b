package repository

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
)

// After each kind of damage a listing shows the snapshot as incomplete, and the next backup is
// complete.
func TestDamageEndsCompleteness(t *testing.T) {
	restore := func(w *world, s Snapshot) {
		w.read(s, func(r *Reader) {
			w.restores(r, w.roots[0].Cid, false, cid.NewSet())
			w.unrecorded = r.UnrecordedDamage()
		})
	}
	state := func(w *world, s Snapshot) string {
		return filepath.Join(w.place, partFile(s.ID, statePart))
	}
	for name, damage := range map[string]func(w *world, s Snapshot, pack string) error{
		"a missing pack":   func(_ *world, _ Snapshot, pack string) error { return os.Remove(pack) },
		"a truncated pack": func(_ *world, _ Snapshot, pack string) error { return os.Truncate(pack, 99) },
		"a missing state":  func(w *world, s Snapshot, _ string) error { return os.Remove(state(w, s)) },
		"a block that a restore has lost": func(w *world, s Snapshot, pack string) error {
			defer restore(w, s)
			return flip(pack)
		},
		"the same in a read-only destination": func(w *world, s Snapshot, pack string) error {
			w.folder.left.Store(0)
			defer w.folder.left.Store(1 << 60)
			defer restore(w, s)
			return flip(pack)
		},
		"a state that a restore has refused": func(w *world, s Snapshot, _ string) error {
			defer w.with(w.dir, func(repo *Repository) { _, _ = repo.State(t.Context(), s, true) })
			return flip(state(w, s))
		},
		"roots that a restore has refused": func(w *world, s Snapshot, _ string) error {
			defer w.with(t.TempDir(), func(repo *Repository) { _, _ = repo.Read(t.Context(), s.ID) })
			return flip(filepath.Join(w.place, partFile(s.ID, rootsPart)))
		},
		"a list without its links": editList(func(l *packList) { l.entries[0].links = nil }),
		"a list without a block":   editList(func(l *packList) { l.entries = l.entries[1:] }),
		"a state that a check has refused": func(w *world, s Snapshot, _ string) error {
			defer w.check(Check{RecordDamage: true})
			return flip(state(w, s))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.pinFile("file", 3)
			testkit.Must(t, damage(w, w.save(), w.files(packsDir)[0]))
			if s := w.assessed()[0]; s.Complete || s.Damaged == 0 {
				t.Errorf("the snapshot is %+v", s.Summary)
			}
			if next := w.save(); !next.Complete || w.lostIn(next, w.roots) != nil {
				t.Errorf("the next one is %+v, with %v", next.Summary, w.problems)
			}
		})
	}
}

// editList returns a fault that changes a list, with a valid checksum. A check follows.
func editList(change func(*packList)) func(*world, Snapshot, string) error {
	return func(w *world, _ Snapshot, _ string) error {
		file := w.files(listsDir)[0]
		data, err := os.ReadFile(file)
		testkit.Must(w.t, err)
		l, err := decodeList(data)
		testkit.Must(w.t, err)
		change(&l)
		w.dir = w.t.TempDir()
		defer w.check(Check{RecordDamage: true})
		return os.WriteFile(file, l.encode(), 0o600)
	}
}

func TestARestoreNeedsOnlyItsOwnSnapshot(t *testing.T) {
	w := newWorld(t)
	first, later := w.save(), w.save()
	w.edit(later, func(f map[string]any) { f["underlay_snapshot"] = format + 1 })
	w.with(w.dir, func(repo *Repository) {
		all, err := repo.Candidates(t.Context())
		testkit.Must(t, err)
		_, latest := Choose(all, "")
		if _, err := Choose(all, first.ID); err != nil || latest == nil {
			t.Errorf("the first one: %v; the latest: %v", err, latest)
		}
	})
	if done, err := w.prune(Retention{}); err == nil {
		t.Errorf("a prune beside a later format has removed %+v", done)
	}
}

func TestAPackThatIsPutBackCountsAgain(t *testing.T) {
	w := newWorld(t)
	w.pinFile("file", 3)
	s, pack := w.save(), w.files(packsDir)[0]
	testkit.Must(t, flip(pack))
	w.check(Check{RecordDamage: true})
	testkit.Must(t, flip(pack))
	if lost := w.lostIn(s, w.roots); lost != nil {
		t.Errorf("a restore loses %q", lost)
	}
	if result, _ := w.check(Check{RecordDamage: true}); result.Damaged > 0 ||
		!w.assessed()[0].Complete {
		t.Errorf("the second check has found %+v", result)
	}
}

// A lifecycle rule archives the packs, or everything. That is neither complete nor damage.
func TestArchivedFiles(t *testing.T) {
	for _, prefix := range []string{packsDir, ""} {
		w := newWorld(t)
		store := w.useStore()
		root, _ := w.pinFile("file", 3)
		s := w.save()
		w.read(s, func(r *Reader) {
			store.Archive(prefix)
			if _, err := r.Get(t.Context(), root.Cid()); !errors.Is(err, folder.ErrArchived) {
				t.Errorf("%q: a read returns %v", prefix, err)
			}
			if store.Thaw(prefix); !w.restores(r, root.Cid(), false, cid.NewSet()) {
				t.Errorf("%q: the file stays lost after the thaw", prefix)
			}
		})
		store.Archive(prefix)
		result, _ := w.check(Check{RecordDamage: true})
		if s := w.assessed()[0]; s.Complete || s.Archived == 0 || s.Damaged+result.Damaged > 0 ||
			!result.LatestIncomplete {
			t.Errorf("%q: the snapshot is %+v, and the check %+v", prefix, s.Summary, result)
		}
		w.dir = t.TempDir()
		next := w.save()
		_, err := w.prune(Retention{Last: 2})
		if err != nil || !next.Complete || w.lostIn(next, w.roots) != nil {
			t.Errorf("%q: the next one is %+v; prune: %v", prefix, next.Summary, err)
		}
		if store.Unarchive(prefix); !w.assessed()[0].Complete {
			t.Errorf("%q: the first one stays %+v", prefix, w.assessed()[0].Summary)
		}
	}
}

func TestNoOversizedFileIsReadWhole(t *testing.T) {
	const size = 1 << 30
	w := newWorld(t)
	w.pinFile("file", 3)
	w.save()
	testkit.Must(t, flip(w.files(packsDir)[0]))
	w.check(Check{RecordDamage: true})
	w.save()
	for _, dir := range []string{snapshotsDir, partsDir, packsDir, listsDir, damagedDir} {
		file := w.files(dir)[len(w.files(dir))-1]
		data, err := os.ReadFile(file)
		testkit.Must(t, errors.Join(err, os.Truncate(file, size)))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w.check(Check{})
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took >= size {
			t.Errorf("with a huge file in %s, a check allocates %d MiB", dir, took>>20)
		}
		testkit.Must(t, os.WriteFile(file, data, 0o600))
	}
}
