package repository

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/underlay/underlay/api"
)

// publish writes the parts of a new snapshot, and then the file that makes it visible.
func (s *backupRun) publish(ctx context.Context, d *draft) (Snapshot, error) {
	s.hooks.Step("writing the snapshot")
	made := Snapshot{Format: format, Summary: d.Evaluated(), Cluster: s.Cluster,
		Privatized: d.privatized, Purged: d.purged}
	made.Lacking += len(d.rootErrors) // a lower bound
	now := s.o.Now()
	if made.ID = nameAfter(s.last, now); timeOf(made.ID).Sub(now) > maxSkew {
		made.ID, made.SortsAs = newName(now), made.ID
	}
	if err := s.uploadParts(ctx, d, &made); err != nil {
		return made, err
	}
	in, err := s.checkUnchanged(ctx, d)
	if err != nil {
		return made, err
	}
	made.Written = s.hooks.written.Load()
	data, err := s.encode(made)
	if err != nil {
		return made, err
	}
	if len(data) > maxSnapshot {
		return made, fmt.Errorf("a snapshot cannot list %d buckets that have become private",
			len(made.Privatized))
	}
	if err := s.Announce(ctx, made.Rank()); err != nil {
		return made, err
	}
	if err := s.put(ctx, s.hooks, snapshotFile(made.ID), data); err != nil {
		return made, err
	}
	made.Authentication = api.Authentic
	made.Summary = in.evaluate(made.Summary, d.used)
	return made, s.reportMissing(ctx, d)
}

// checkUnchanged fails if the destination has changed during the backup. Another cluster may
// have written and pruned there, or another disk may be mounted.
func (s *backupRun) checkUnchanged(ctx context.Context, d *draft) (inventory, error) {
	in, err := s.takeInventory(ctx)
	if err != nil {
		return in, err
	}
	for name := range d.used {
		if in.packs[name].Size == 0 {
			return in, fmt.Errorf("%s has disappeared during the backup; the next one replaces it",
				packFile(name))
		}
	}
	ids, err := s.IDs(ctx)
	for _, id := range ids {
		if !hasSnapshot(s.earlier, id) {
			return in, fmt.Errorf("another writer has added snapshot %s meanwhile", id)
		}
	}
	return in, err
}

// uploadParts writes the parts of a new snapshot, and records their hashes and sizes in it.
func (s *backupRun) uploadParts(ctx context.Context, d *draft, made *Snapshot) error {
	packs, err := s.compress(d.used.write)
	if err != nil {
		return err
	}
	defer packs.Close()
	made.Parts, made.Sizes = make(map[string]string), make(map[string]int64)
	parts := map[string]*Part{statePart: d.state, rootsPart: d.roots, packsPart: packs}
	for name, part := range parts {
		if err := s.upload(ctx, partFile(made.ID, name), part); err != nil {
			return err
		}
		made.Parts[name], made.Sizes[name] = part.sum, part.size
	}
	return nil
}

func (s *backupRun) upload(ctx context.Context, file string, part *Part) error {
	err := s.o.Folder.Create(ctx, file, func(w io.Writer) error {
		for in := part.compressed(); ; {
			n, err := io.CopyN(w, in, 1<<20)
			s.hooks.CountBytes(0, int(n))
			if err == io.EOF {
				return nil
			}
			if err := cmp.Or(err, s.limiter.wait(ctx, int(n))); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return nil
}
