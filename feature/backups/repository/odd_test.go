package repository

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// twoSnapshots saves a complete snapshot, and then an incomplete one. A prune must keep both.
func (w *world) twoSnapshots() (complete Snapshot, roots []Root) {
	w.pinFile("first", 2)
	complete, roots = w.save(), slices.Clone(w.roots)
	_, leaves := w.pinFile("lacking", 1)
	delete(w.blocks, leaves[0].Cid())
	w.save()
	w.unpin("lacking")
	return complete, roots
}

// tryEveryJob runs the jobs that read the destination. Each may fail, but none may report a loss.
// Wrong bytes do look like damage.
func (w *world) tryEveryJob(s Snapshot, roots []Root, wrongBytes bool) {
	ctx := w.t.Context()
	w.with(w.dir, func(repo *Repository) {
		all, err := repo.AssessAll(ctx)
		if err == nil && (len(all) != 2 || !all[0].Complete && !wrongBytes) {
			w.t.Errorf("the list has %+v", all)
		}
		result, _, err := repo.Check(ctx, Check{RecordDamage: true, Expected: s.ID}, w)
		if !wrongBytes && (result.Lost > 0 || err == nil && result.Snapshots != 2) {
			w.t.Errorf("the check gives %+v, %v", result, w.problems)
		}
		if done, _ := repo.Prune(ctx, Retention{}, false, w); done.Snapshots+done.Packs > 0 {
			w.t.Errorf("the prune has removed %+v", done)
		}
	})
	w.with(w.dir, func(repo *Repository) {
		r, err := repo.Read(ctx, s.ID)
		if err != nil {
			return
		}
		defer r.Close()
		lost, _ := r.ServeRoots(ctx, func(Root) (bool, error) { return true, nil }, w.Report)
		data, err := r.Get(ctx, roots[0].Cid)
		if lost > 0 || err == nil && data == nil && !wrongBytes {
			w.t.Errorf("the restore has lost content: %v", w.problems)
		}
	})
}

func TestOddAnswersLoseNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		store := w.useStore()
		s, roots := w.twoSnapshots()
		files := store.List("")
		for _, odd := range storetest.OddAnswers() {
			for _, kind := range []storetest.Kind{storetest.List, storetest.Get, storetest.GetRange} {
				t.Logf("%s to %s", odd.Name, kind)
				store.AnswerOddly(odd, kind)
				w.tryEveryJob(s, roots, odd.WrongBytes)
			}
			store.Intercept(nil)
			if odd.WrongBytes {
				w.check(Check{RecordDamage: true}) // it removes the restore's notes of damage
			}
			if now := store.List(""); !slices.Equal(now, files) {
				t.Fatalf("after %s the files are %v, want %v", odd.Name, now, files)
			}
		}
		if lost := w.lostIn(s, roots); len(lost) > 0 || !w.assessed()[0].Complete {
			t.Errorf("afterwards %v are lost", lost)
		}
	})
}

func TestOddAnswersAcknowledgeNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		store := w.useStore()
		for _, odd := range storetest.OddAnswers() {
			w.roots = nil
			w.pinFile(odd.Name, 1)
			store.AnswerOddly(odd, storetest.Put)
			s, err := w.trySave()
			if err != nil {
				store.Intercept(nil)
				s = w.save()
			}
			store.AnswerOddly(odd, storetest.Delete)
			_, err = w.prune(Retention{})
			if left := store.List(snapshotsDir); err == nil && len(left) != 1 {
				t.Errorf("%s: a successful prune has left %v", odd.Name, left)
			}
			store.Intercept(nil)
			if lost := w.lostIn(s, w.roots); len(lost) > 0 {
				t.Errorf("%s: %v are lost", odd.Name, lost)
			}
		}
	})
}

// unlistableFolder fails the listings of one directory.
type unlistableFolder struct {
	folder.Folder
	dir string
	err error
}

func (f unlistableFolder) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	if dir == f.dir {
		return nil, f.err
	}
	return f.Folder.List(ctx, dir)
}

func TestAVolumeThatFailsDuringAJobLosesNoBackup(t *testing.T) {
	w := newWorld(t)
	s, roots := w.twoSnapshots()
	volume := w.folder.Folder
	for _, failure := range []error{syscall.EIO, syscall.ESTALE, fs.ErrNotExist} {
		for _, dir := range []string{partsDir, packsDir} {
			w.folder.Folder = unlistableFolder{volume, dir, failure}
			if _, err := w.prune(Retention{}); err == nil || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%v in %s: %v", failure, dir, err)
			}
		}
	}
	w.folder.Folder = volume
	testkit.Must(t, volume.Put(t.Context(), snapshotsDir+"/._"+s.ID+".json", nil))
	if all := w.assessed(); len(all) != 2 || len(w.lostIn(s, roots)) > 0 {
		t.Errorf("afterwards: %+v", all)
	}
}
