package repository

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/folder"
)

// Evaluated is the only place that decides whether a snapshot is complete: a restore brings all of
// it back, at once and from its own files, as far as anybody knows. It returns s with Complete
// updated.
func (s Summary) Evaluated() Summary {
	s.Complete = s.Complete && s.Lacking == 0 && s.Damaged == 0 && s.Archived == 0 &&
		s.Error == "" && !s.Suspect()
	return s
}

// Assess evaluates snapshots by the destination's listings, and by the notes of damage. It reads no
// content, and needs no catalog.
func (repo *Repository) Assess(ctx context.Context, all []Snapshot) error {
	in, err := repo.takeInventory(ctx)
	if err != nil {
		return err
	}
	parts, err := repo.listing(ctx, partsDir)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelLists)
	for i := range all {
		if s := &all[i]; s.Error == "" {
			g.Go(func() error { return repo.assess(ctx, s, in, parts) })
		}
	}
	return g.Wait()
}

// AssessAll returns all snapshots as Assess evaluates them, the oldest first.
func (repo *Repository) AssessAll(ctx context.Context) ([]Snapshot, error) {
	all, err := repo.Snapshots(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return all, repo.Assess(ctx, all)
}

func (repo *Repository) assess(ctx context.Context, s *Snapshot, in inventory,
	parts map[string]folder.File) error {
	for _, part := range []string{statePart, rootsPart, packsPart} {
		f, listed := parts[partFile(s.ID, part)]
		size, known := s.Sizes[part]
		s.count(f, !listed || known && f.Size != size)
	}
	used, err := repo.usageOf(ctx, *s)
	switch {
	case errors.Is(err, folder.ErrArchived):
		s.Archived = max(s.Archived, 1)
	case isLost(err), in.noted[s.ID]:
		s.Damaged = max(s.Damaged, 1)
	case err != nil:
		return err
	}
	s.Summary = in.evaluate(s.Summary, used)
	return nil
}

// count counts one of a snapshot's files if it is damaged or archived.
func (s *Summary) count(f folder.File, damaged bool) {
	if damaged {
		s.Damaged++
	} else if f.Archived {
		s.Archived++
	}
}

// inventory lists the destination's pack files, and the recorded damage.
type inventory struct {
	packs map[string]folder.File
	noted map[string]bool // the names of damaged packs and snapshots
}

func (repo *Repository) takeInventory(ctx context.Context) (in inventory, err error) {
	if in.packs, err = repo.files(ctx, packsDir, packFile); err != nil {
		return in, err
	}
	notes, err := repo.listNotes(ctx)
	in.noted = make(map[string]bool)
	for name := range notes {
		in.noted[name] = true
	}
	for _, name := range repo.UnrecordedDamage() {
		in.noted[name] = true
	}
	return in, err
}

// evaluate counts a snapshot's damaged and archived packs, and updates Complete.
func (in inventory) evaluate(s Summary, used packUsage) Summary {
	var bytes uint64
	for name := range used {
		f := in.packs[name]
		bytes += uint64(f.Size)
		s.count(f, f.Size == 0 || in.noted[name])
	}
	if len(used) > 0 && bytes < s.Bytes { // a pack is cut off
		s.Damaged = max(s.Damaged, 1)
	}
	return s.Evaluated()
}
