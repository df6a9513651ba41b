package repository

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/feature/moves/folder"
)

// Judged is the only place that decides whether a snapshot is complete: a restore brings all of it
// back, at once and from its own files, as far as anybody knows. It returns s with that verdict.
func (s Summary) Judged() Summary {
	s.Complete = s.Complete && s.Lacking == 0 && s.Damaged == 0 && s.Archived == 0 &&
		s.Error == "" && !s.Suspect()
	return s
}

// Assess judges snapshots by the destination's listings, and by the notes of damage. It reads no
// content, and needs no catalog.
func (v *Vault) Assess(ctx context.Context, all []Snapshot) error {
	in, err := v.takeInventory(ctx)
	if err != nil {
		return err
	}
	parts, err := v.listing(ctx, partsDir)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelLists)
	for i := range all {
		if s := &all[i]; s.Error == "" {
			g.Go(func() error { return v.assess(ctx, s, in, parts) })
		}
	}
	return g.Wait()
}

// Assessed returns all snapshots with their verdicts, the oldest first.
func (v *Vault) Assessed(ctx context.Context) ([]Snapshot, error) {
	all, err := v.Snapshots(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return all, v.Assess(ctx, all)
}

func (v *Vault) assess(ctx context.Context, s *Snapshot, in inventory,
	parts map[string]folder.File) error {
	for _, part := range []string{statePart, rootsPart, packsPart} {
		f, listed := parts[partFile(s.ID, part)]
		size, known := s.Sizes[part]
		s.count(f, !listed || known && f.Size != size)
	}
	used, err := v.usageOf(ctx, *s)
	switch {
	case errors.Is(err, folder.ErrArchived):
		s.Archived = max(s.Archived, 1)
	case isLost(err), in.noted[s.ID]:
		s.Damaged = max(s.Damaged, 1)
	case err != nil:
		return err
	}
	s.Summary = in.judge(s.Summary, used)
	return nil
}

// count adds one of a snapshot's files to its findings.
func (s *Summary) count(f folder.File, damaged bool) {
	if damaged {
		s.Damaged++
	} else if f.Archived {
		s.Archived++
	}
}

// inventory describes the packs by their listings.
type inventory struct {
	packs map[string]folder.File
	noted map[string]bool // the names of damaged packs and snapshots
}

func (v *Vault) takeInventory(ctx context.Context) (in inventory, err error) {
	if in.packs, err = v.files(ctx, packsDir, packFile); err != nil {
		return in, err
	}
	notes, err := v.listNotes(ctx)
	in.noted = make(map[string]bool)
	for name := range notes {
		in.noted[name] = true
	}
	for _, name := range v.Unnoted() {
		in.noted[name] = true
	}
	return in, err
}

// judge adds the findings about a snapshot's packs, and returns it with its verdict.
func (in inventory) judge(s Summary, used usage) Summary {
	var bytes uint64
	for name := range used {
		f := in.packs[name]
		bytes += uint64(f.Size)
		s.count(f, f.Size == 0 || in.noted[name])
	}
	if len(used) > 0 && bytes < s.Bytes { // a pack is cut off
		s.Damaged = max(s.Damaged, 1)
	}
	return s.Judged()
}
