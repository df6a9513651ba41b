package repository

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/folder"
)

// removeBatch is the number of files that are removed after one call of CheckExclusive.
const removeBatch = 256

// Prune removes the snapshots that are not kept, and the files that the others do not need. That
// includes the packs of a failed backup. It skips locked files, and keeps the files that they need.
// A dry run cannot see locks.
func (repo *Repository) Prune(ctx context.Context, keep Retention, dry bool,
	w JobHooks) (PruneResult, error) {
	return repo.prune(ctx, keep, nil, dry, w)
}

// prune is like Prune, but also keeps the packs in spared.
func (repo *Repository) prune(ctx context.Context, keep Retention, spared packUsage, dry bool,
	w JobHooks) (PruneResult, error) {
	w.Step("pruning")
	var done PruneResult
	all, err := repo.AssessAll(ctx)
	if err != nil {
		return done, err
	}
	if keep.Expected != "" && !hasSnapshot(all, keep.Expected) {
		return done, fmt.Errorf("snapshot %s is gone; is the destination mounted?", keep.Expected)
	}
	needed := make(map[string]bool) // the names of snapshots and packs
	spared.addTo(needed)
	if err := repo.markNeeded(ctx, all, keep.idsToKeep(all), needed); err != nil {
		return done, err
	}
	// Each folder comes before those that its files refer to.
	for _, dir := range []string{snapshotsDir, partsDir, listsDir, packsDir, damagedDir} {
		files, err := repo.unneededFiles(ctx, dir, all, needed)
		if err != nil {
			return done, err
		}
		var locked []string
		if !dry {
			if locked, err = repo.remove(ctx, slices.Sorted(maps.Keys(files)), w); err != nil {
				return done, err
			}
		}
		kept := make(map[string]bool)
		for _, file := range locked {
			name, _ := nameOf(file)
			kept[name] = true
			delete(files, file)
		}
		done.Locked += len(locked)
		countRemoved(&done, files)
		if dir == partsDir { // a part whose snapshot is gone cannot be restored, and needs no packs
			continue
		}
		if err := repo.markNeeded(ctx, all, kept, needed); err != nil {
			return done, err
		}
	}
	return done, nil
}

// unneededFiles returns the files of backups in a folder whose names are not needed.
func (repo *Repository) unneededFiles(ctx context.Context, dir string, all []Snapshot,
	needed map[string]bool) (map[string]folder.File, error) {
	files, err := repo.listing(ctx, dir)
	if err != nil {
		return nil, err
	}
	for file := range files {
		name, ours := nameOf(file)
		if ours && file == snapshotFile(name) && !hasSnapshot(all, name) {
			return nil, fmt.Errorf("snapshot %s has appeared during the prune", name)
		}
		if !ours || needed[name] {
			delete(files, file)
		}
	}
	return files, nil
}

// markNeeded adds the kept names to needed, and the packs of the snapshots among them. An
// unreadable snapshot counts as needing all older packs.
func (repo *Repository) markNeeded(ctx context.Context, all []Snapshot,
	kept, needed map[string]bool) error {
	maps.Copy(needed, kept)
	unreadable := ""
	for _, s := range all {
		if !kept[s.ID] {
			continue
		}
		used, err := repo.usageOf(ctx, s)
		if isUnreadable(err) {
			unreadable = max(unreadable, s.Rank())
			if last := all[len(all)-1]; s.Error != "" && last.SortsAs != "" { // its own rank is unknown
				unreadable = last.SortsAs
			}
		} else if err != nil {
			return err
		}
		used.addTo(needed)
	}
	if unreadable == "" {
		return nil
	}
	packs, err := repo.files(ctx, packsDir, packFile)
	for name := range packs {
		needed[name] = needed[name] || name < unreadable
	}
	return err
}

func countRemoved(done *PruneResult, files map[string]folder.File) {
	for file, f := range files {
		done.Bytes += uint64(f.Size)
		switch name, _ := nameOf(file); file {
		case snapshotFile(name):
			done.Snapshots++
		case packFile(name):
			done.Packs++
		}
	}
}

// remove removes files, and returns the locked ones. A call of CheckExclusive before the packs
// shows that no backup has begun while they still had their lists, so a prune that is paused
// afterwards removes nothing that is in use.
func (repo *Repository) remove(ctx context.Context, files []string,
	w JobHooks) (locked []string, _ error) {
	var mu sync.Mutex
	for batch := range slices.Chunk(files, removeBatch) {
		if err := w.CheckExclusive(ctx); err != nil {
			return nil, err
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(parallelLists)
		for _, file := range batch {
			g.Go(func() error {
				switch err := repo.o.Folder.Remove(ctx, file); {
				case errors.Is(err, folder.ErrLocked):
					mu.Lock()
					defer mu.Unlock()
					locked = append(locked, file)
				case err != nil:
					return fmt.Errorf("remove %s: %w", file, err)
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
	}
	return locked, nil
}
