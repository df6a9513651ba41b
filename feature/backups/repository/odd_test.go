package repository

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"sync/atomic"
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
func (w *world) tryEveryJob(s Snapshot, roots []Root) {
	ctx := w.t.Context()
	w.with(w.dir, func(repo *Repository) {
		all, err := repo.AssessAll(ctx)
		if err == nil && (len(all) != 2 || !all[0].Complete) {
			w.t.Errorf("the list has %+v", all)
		}
		result, _, err := repo.Check(ctx, Check{RecordDamage: true, Expected: s.ID}, w)
		if result.Lost > 0 || err == nil && result.Snapshots != 2 {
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
		if lost > 0 || err == nil && data == nil {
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
				w.tryEveryJob(s, roots)
			}
			store.Intercept(nil)
			if now := store.List(""); !slices.Equal(now, files) {
				t.Fatalf("after %s the files are %v, want %v", odd.Name, now, files)
			}
		}
		if lost := w.lostIn(s, roots); len(lost) > 0 || !w.assessed()[0].Complete {
			t.Errorf("afterwards %v are lost", lost)
		}
	})
}

// falteringFolder spoils the reads whose numbers are from first to last.
type falteringFolder struct {
	folder.Folder
	reads       *atomic.Int64
	first, last int64
	err         error // nil: wrong bytes
}

func (f falteringFolder) falters() bool {
	n := f.reads.Add(1)
	return f.first <= n && n <= f.last
}

func (f falteringFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if f.falters() {
		return io.NopCloser(strings.NewReader("wrong bytes")), f.err
	}
	return f.Folder.Open(ctx, name)
}

func (f falteringFolder) ReadAt(ctx context.Context, name string, p []byte, at int64) (int, error) {
	if f.falters() {
		return len(p), f.err
	}
	return f.Folder.ReadAt(ctx, name, p, at)
}

// The trouble begins at any read of any job. It lasts for one read, or to the end.
func TestFailingReadsLeaveNoMark(t *testing.T) {
	w := newWorld(t)
	s, roots := w.twoSnapshots()
	volume := w.folder.Folder
	for first := int64(1); ; first++ {
		var reads atomic.Int64
		f := []falteringFolder{{volume, &reads, first, math.MaxInt64, nil},
			{volume, &reads, first, math.MaxInt64, syscall.EIO},
			{volume, &reads, first, first, nil}}[first%3]
		w.folder.Folder = f
		w.tryEveryJob(s, roots)
		if notes, _ := volume.List(t.Context(), damagedDir); len(notes) > 0 || t.Failed() {
			t.Fatalf("reads %d to %d, with %v, leave %v", f.first, f.last, f.err, notes)
		}
		if reads.Load() < first {
			return
		}
	}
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
