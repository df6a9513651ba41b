package repository

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/feature/moves/folder"
)

// removeBatch is the number of files that are removed after one call of CheckExclusive.
const removeBatch = 256

// Prune removes the snapshots that are not kept, and the files that the others do not need. That
// includes the packs of a failed backup.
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
	kept := keep.idsToKeep(all)
	needed, err := repo.neededBy(ctx, all, kept)
	if err != nil {
		return done, err
	}
	spared.addTo(needed)
	// Each folder comes before those that its files refer to.
	for _, dir := range []string{snapshotsDir, partsDir, listsDir, packsDir, damagedDir} {
		files, err := repo.listing(ctx, dir)
		if err != nil {
			return done, err
		}
		for file := range files {
			if id, ours := nameOf(file); ours && file == snapshotFile(id) && !hasSnapshot(all, id) {
				return done, fmt.Errorf("snapshot %s has appeared during the prune", id)
			}
		}
		maps.DeleteFunc(files, func(file string, _ folder.File) bool {
			name, ours := nameOf(file)
			return !ours || kept[name] || needed[name]
		})
		if !dry {
			if err := repo.remove(ctx, slices.Sorted(maps.Keys(files)), w); err != nil {
				return done, err
			}
		}
		countRemoved(&done, files)
	}
	return done, nil
}

// neededBy returns the packs of the kept snapshots. An unreadable snapshot counts as needing all
// older packs.
func (repo *Repository) neededBy(ctx context.Context, all []Snapshot,
	kept map[string]bool) (map[string]bool, error) {
	needed := make(map[string]bool)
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
			return nil, err
		}
		used.addTo(needed)
	}
	if unreadable == "" {
		return needed, nil
	}
	packs, err := repo.files(ctx, packsDir, packFile)
	for name := range packs {
		needed[name] = needed[name] || name < unreadable
	}
	return needed, err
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

// remove removes files. A call of CheckExclusive before the packs shows that no backup has begun
// while they still had their lists, so a prune that is paused afterwards removes nothing that is in
// use.
func (repo *Repository) remove(ctx context.Context, files []string, w JobHooks) error {
	for batch := range slices.Chunk(files, removeBatch) {
		if err := w.CheckExclusive(ctx); err != nil {
			return err
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(parallelLists)
		for _, file := range batch {
			g.Go(func() error {
				if err := repo.o.Folder.Remove(ctx, file); err != nil {
					return fmt.Errorf("remove %s: %w", file, err)
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
	}
	return nil
}
