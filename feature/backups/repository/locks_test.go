package repository

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// saveThree makes three snapshots with one pack each, and returns their roots by ID.
func (w *world) saveThree() map[string][]Root {
	roots := make(map[string][]Root)
	for _, name := range []string{"first", "second", "third"} {
		w.roots = nil
		w.pinFile(name, 2)
		roots[w.save().ID] = w.roots
	}
	return roots
}

func TestPruneSkipsLockedFiles(t *testing.T) {
	locks := slices.Concat(storetest.R2().Locks, storetest.Google().Locks)
	for i, test := range []struct {
		dir        string
		onlyOldest bool
		want       PruneResult
	}{
		{"", false, PruneResult{Locked: 2}},
		{snapshotsDir, false, PruneResult{Locked: 2}},
		{snapshotsDir, true, PruneResult{Snapshots: 1, Packs: 1, Locked: 1}},
		{partsDir, false, PruneResult{Snapshots: 2, Packs: 2, Locked: 6}},
		{listsDir, true, PruneResult{Snapshots: 2, Packs: 1, Locked: 1}},
		{packsDir, false, PruneResult{Snapshots: 2, Locked: 2}},
	} {
		w := newWorld(t)
		store := w.useStore()
		roots, prefix := w.saveThree(), test.dir
		if test.onlyOldest {
			prefix = store.List(prefix)[0]
		}
		store.Lock(prefix, locks[i%len(locks)])
		before := store.Used()
		done, err := w.prune(Retention{})
		if test.want.Bytes = uint64(before - store.Used()); err != nil || done != test.want {
			t.Fatalf("with a lock on %q: got %+v, %v, want %+v", prefix, done, err, test.want)
		}

		w.pinFile("first", 2) // its pack may be gone, or without a list
		roots[w.save().ID] = w.roots
		for _, s := range w.assessed() {
			if lost := w.lostIn(s, roots[s.ID]); !s.Complete || lost != nil {
				t.Errorf("with a lock on %q, %+v has lost %q", prefix, s.Summary, lost)
			}
		}

		store.Unlock()
		_, err = w.prune(Retention{})
		testkit.Must(t, err)
		if left := store.List(""); len(left) != 8 {
			t.Errorf("after the lock on %q, want one snapshot with two packs, got %q", prefix, left)
		}
	}
}

func TestPruneFailsAtOtherRefusals(t *testing.T) {
	for code, status := range map[string]int{"AccessDenied": http.StatusForbidden,
		"OperationAborted": http.StatusConflict} {
		w := newWorld(t)
		store := w.useStore()
		w.saveThree()
		store.Lock(snapshotsDir, storetest.Refusal{Status: status, Code: code, Message: "locked"})
		before := store.Used()
		done, err := w.prune(Retention{})
		if err == nil || !strings.Contains(err.Error(), code) || store.Used() != before {
			t.Errorf("%s: got %+v, %v, want that error and no change", code, done, err)
		}
	}
}
