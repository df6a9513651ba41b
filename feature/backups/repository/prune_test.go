package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
)

func TestRetention(t *testing.T) {
	var all []Snapshot
	for _, id := range strings.Fields(
		"01-30T10 01-31T10 02-01T10 02-01T11! 02-03T10! 02-03T11! 02-04T10 02-04T11 02-04T12!") {
		taken, err := time.Parse("01-02T15", strings.TrimSuffix(id, "!"))
		testkit.Must(t, err)
		all = append(all, Snapshot{Summary: Summary{ID: id, Taken: taken, Complete: len(id) == 8}})
	}
	for _, c := range []struct {
		keep Retention
		want string // ! marks an incomplete snapshot
	}{
		{Retention{}, "02-04T11 02-04T12!"},
		{Retention{Last: 4}, "02-03T11! 02-04T10 02-04T11 02-04T12!"},
		{Retention{Daily: 3}, "02-01T10 02-03T11! 02-04T11 02-04T12!"},
		{Retention{Monthly: 5}, "01-31T10 02-04T11 02-04T12!"},
		{Retention{AlsoKeep: []string{"01-30T10"}}, "01-30T10 02-04T11 02-04T12!"},
	} {
		if got := strings.Join(slices.Sorted(maps.Keys(c.keep.idsToKeep(all))), " "); got != c.want {
			t.Errorf("%+v keeps %s, want %s", c.keep, got, c.want)
		}
	}
}

// While a pin is missing for good, no snapshot is complete. One that misses more must not win.
func TestRetentionPrefersTheFewestMissingRoots(t *testing.T) {
	var all []Snapshot
	for i, missing := range []int{1, 1, 50, 50} {
		all = append(all, Snapshot{Summary: Summary{ID: fmt.Sprint(i), Lacking: missing}})
	}
	if got := slices.Sorted(maps.Keys(Retention{}.idsToKeep(all))); !slices.Equal(got, []string{"1", "3"}) {
		t.Errorf("keeps %v", got)
	}
}

func TestPruneRemovesOnlyWhatNobodyNeeds(t *testing.T) {
	w := newWorld(t)
	w.pinFile("old", 9)
	w.save()
	w.unpin("old")
	w.pinFile("kept", 9)
	kept, roots := w.save(), slices.Clone(w.roots)
	w.pinFile("interrupted", 30)
	w.folder.left.Store(10)
	if _, err := w.trySave(); !errors.Is(err, errKilled) {
		t.Fatal(err)
	}
	w.folder.left.Store(1 << 60)
	foreign := filepath.Join(w.place, packsDir, "notes.txt")
	testkit.Must(t, os.WriteFile(foreign, nil, 0o600))
	var planned PruneResult
	w.with(w.dir, func(repo *Repository) {
		planned, _ = repo.Prune(t.Context(), Retention{}, true, w)
	})
	done, err := w.prune(Retention{})
	testkit.Must(t, err)
	if left := w.files(packsDir); done != planned || done.Snapshots != 1 || done.Packs <= 3 ||
		len(left) != 3+1 || !slices.Contains(left, foreign) {
		t.Errorf("planned %+v, removed %+v, and left %q", planned, done, left)
	}
	if lost := w.lostIn(kept, roots); lost != nil {
		t.Errorf("lost %q", lost)
	}
}

func TestPruneKeepsThePacksOfADamagedSnapshot(t *testing.T) {
	w := newWorld(t)
	w.pinFile("old", 9)
	first, roots := w.save(), slices.Clone(w.roots)
	w.unpin("old")
	w.save()
	testkit.Must(t, os.Remove(filepath.Join(w.place, partFile(first.ID, packsPart))))
	if done, err := w.prune(Retention{Last: 2}); err != nil || done.Packs > 0 {
		t.Errorf("removed %+v, %v", done, err)
	}
	if lost := w.lostIn(first, roots); lost != nil {
		t.Errorf("lost %q", lost)
	}
}

// A little content in each pack must not keep all the removed content around it for ever.
func TestSparsePacksDisappear(t *testing.T) {
	w := newWorld(t)
	for i := range 30 {
		w.roots = append(w.roots, Root{Cid: w.leaf(fmt.Sprint(i), 1<<10).Cid(), Name: fmt.Sprint(i % 3)})
	}
	full := w.save()
	w.unpin("1")
	w.unpin("2")
	var s Snapshot
	for range 20 {
		s = w.save()
		_, err := w.prune(Retention{})
		testkit.Must(t, err)
	}
	if s.Bytes > full.Bytes*2/5 || w.reads.Load() > 0 || w.lostIn(s, w.roots) != nil {
		t.Errorf("a third of %d bytes takes %d, and %d blocks are still being moved", full.Bytes, s.Bytes,
			w.reads.Load())
	}
}

// A failed backup has filled the destination. What follows must succeed as soon as it can fit, and
// must not write the same content over and over.
func TestAFullDestination(t *testing.T) {
	for _, first := range []bool{true, false} {
		w := newWorld(t)
		store := w.useStore()
		store.SetCapacity(60 << 10)
		if w.pinFile("small", 3); !first {
			w.save()
		}
		w.pinFile("large", 90)
		for attempt := range 2 {
			before := store.List(listsDir)
			_, err := w.trySave()
			after := store.List(listsDir)
			gone := slices.ContainsFunc(before, func(f string) bool { return !slices.Contains(after, f) })
			if !errors.Is(err, folder.ErrFull) || gone {
				t.Fatalf("attempt %d: %v; the lists %q have become %q", attempt, err, before, after)
			}
		}
		w.unpin("large")
		w.pinFile("medium", 20)
		if s := w.save(); !s.Complete || w.lostIn(s, w.roots) != nil {
			t.Errorf("the backup without the large file is %+v", s)
		}
	}
}

// The packs must lose the blocks of a bucket that has become private, however few those are.
func TestPrivatizedContentLeavesThePacks(t *testing.T) {
	for name, between := range map[string]func(w *world, neighbour cid.Cid){
		"at once": func(w *world, _ cid.Cid) { w.privatized.Add("papers", Privatization{Done: true}) },
		"after a backup during the change": func(w *world, _ cid.Cid) {
			w.privatized.Add("papers", Privatization{})
			w.save()
			w.privatized.Add("papers", Privatization{Done: true})
		},
		"after a holder was down": func(w *world, neighbour cid.Cid) {
			w.privatized.Add("papers", Privatization{Done: true})
			w.unreachable[neighbour] = true
			w.save()
			clear(w.unreachable)
		},
		"when its neighbour comes back": func(w *world, _ cid.Cid) {
			w.privatized.Add("papers", Privatization{Done: true})
			roots := w.roots
			w.roots = nil
			w.save()
			w.roots = roots
		},
		"on request": func(w *world, _ cid.Cid) { w.purge = true },
		"while a holder is down": func(w *world, neighbour cid.Cid) {
			w.privatized.Add("papers", Privatization{Done: true})
			w.unreachable[neighbour] = true
		},
		"on request, while a holder is down": func(w *world, neighbour cid.Cid) {
			w.purge, w.unreachable[neighbour] = true, true
		},
		"after a clock was ahead": func(w *world, _ cid.Cid) {
			w.privatized.Add("papers", Privatization{Done: true})
			w.clock.Add(-yearMillis)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			store := w.useStore()
			w.pinFile("elsewhere", 9)
			w.save()
			untouched := store.List(packsDir)
			w.roots = append(w.roots, Root{Cid: w.leaf("a salary", 10).Cid(), Name: "object"},
				Root{Cid: w.parent(w.leaf("unsaved", 1)).Cid(), Direct: true})
			neighbour, _ := w.pinFile("neighbour", 3)
			w.save()
			w.unpin("object")
			between(w, neighbour.Cid())
			s := w.save()
			_, err := w.prune(Retention{})
			testkit.Must(t, err)
			for _, file := range store.List("") {
				if data, _ := store.Get(file); bytes.Contains(data, []byte("a salary")) {
					t.Errorf("%s still has the object", file)
				}
			}
			if packs := store.List(packsDir); !slices.Equal(packs[:len(untouched)], untouched) {
				t.Errorf("the clean packs %q have become %q", untouched, packs)
			}
			if w.save(); w.reads.Load() > 0 || w.lostIn(s, w.roots) != nil {
				t.Errorf("the next backup has read %d blocks", w.reads.Load())
			}
		})
	}
}

const yearMillis = 365 * 24 * 3600 * 1000

// IDs follow the clock, and the order of snapshots does not.
func TestOneWrongClock(t *testing.T) {
	for _, shift := range []int64{yearMillis, -yearMillis} {
		w := newWorld(t)
		var ids []string
		for _, jump := range []int64{0, shift, -shift, 1000} {
			w.clock.Add(jump)
			w.pinFile(fmt.Sprint(len(ids)), 1)
			ids = append(ids, w.save().ID)
		}
		all := w.assessed()
		today, err := Choose(all, "20300101")
		if err != nil || today != 3 ||
			!slices.EqualFunc(all, ids, func(s Snapshot, id string) bool { return s.ID == id }) {
			t.Errorf("today selects number %d of %+v, %v; want the last of %q", today, all, err, ids)
		}
		_, err = w.prune(Retention{})
		if all = w.assessed(); err != nil || len(all) != 1 || all[0].ID != ids[3] || !all[0].Complete {
			t.Errorf("a prune has left %+v, %v", all, err)
		}
	}
}

// flakyFolder is a folder whose first listings are empty, as if its disk were away.
type flakyFolder struct {
	folder.Folder
	outages int
}

func (f *flakyFolder) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	if f.outages--; f.outages >= 0 {
		return nil, os.ErrNotExist
	}
	return f.Folder.List(ctx, dir)
}

func TestPruneRemovesNothingThatItHasNotAssessed(t *testing.T) {
	w := newWorld(t)
	w.pinFile("file", 3)
	s, disk := w.save(), w.folder.Folder
	for away, keep := range map[int]Retention{1: {}, 2: {Expected: s.ID}} {
		w.folder.Folder = &flakyFolder{disk, away}
		if done, err := w.prune(keep); err == nil || done != (PruneResult{}) {
			t.Errorf("without the disk for %d listings, it has removed %+v, %v", away, done, err)
		}
	}
}

// A second round leaves unused blocks in the packs of the first. They are worth a purge only if a
// bucket has become private in between.
func TestAPurgeAfterASecondRound(t *testing.T) {
	for _, turns := range []bool{false, true} {
		w := newWorld(t)
		w.privatized.Add("earlier", Privatization{Done: true})
		w.pinFile("kept", 1)
		_, leaves := w.pinFile("removed", 2)
		w.captured = func() {
			w.unpin("removed")
			delete(w.blocks, leaves[1].Cid())
			if turns {
				w.privatized.Add("papers", Privatization{Done: true})
			}
		}
		s := w.save()
		done, err := w.prune(Retention{})
		if err != nil || !s.Complete || !s.Purged || (done.Packs > 0) != turns {
			t.Errorf("a bucket turns: %t; saved %+v, and removed %+v, %v", turns, s, done, err)
		}
	}
}
