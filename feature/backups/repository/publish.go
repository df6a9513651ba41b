package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/underlay/underlay/api"
)

// publish writes the parts of a new snapshot, and then the file that makes it visible.
func (b *backupRun) publish(ctx context.Context, d *draft) (Snapshot, error) {
	b.hooks.Step("writing the snapshot")
	made := Snapshot{Format: format, Summary: d.Evaluated(), Cluster: b.Cluster,
		Privatized: d.privatized, Purged: d.purged}
	made.Lacking += len(d.rootErrors) // a lower bound
	now := b.o.Now()
	if made.ID = nameAfter(b.last, now); timeOf(made.ID).Sub(now) > maxSkew {
		made.ID, made.SortsAs = newName(now), made.ID
	}
	if err := b.uploadParts(ctx, d, &made); err != nil {
		return made, err
	}
	in, err := b.checkUnchanged(ctx, d)
	if err != nil {
		return made, err
	}
	made.Written = b.hooks.written.Load()
	data, err := b.encode(made)
	if err != nil {
		return made, err
	}
	if len(data) > maxSnapshot {
		return made, fmt.Errorf("a snapshot cannot list %d buckets that have become private",
			len(made.Privatized))
	}
	if err := b.Announce(ctx, made.Rank()); err != nil {
		return made, err
	}
	if err := b.put(ctx, b.hooks, snapshotFile(made.ID), data); err != nil {
		return made, err
	}
	made.Authentication = api.Authentic
	made.Summary = in.evaluate(made.Summary, d.used)
	return made, b.reportMissing(ctx, d)
}

var (
	errDisappeared = errors.New("has disappeared during the backup")
	errOtherWriter = errors.New("another writer has added snapshot")
)

// checkUnchanged fails if the destination has changed during the backup. Another cluster may
// have written and pruned there, or another disk may be mounted.
func (b *backupRun) checkUnchanged(ctx context.Context, d *draft) (inventory, error) {
	in, err := b.takeInventory(ctx)
	if err != nil {
		return in, err
	}
	for name := range d.used {
		if in.packs[name].Size == 0 {
			return in, fmt.Errorf("%s %w; the next one replaces it", packFile(name), errDisappeared)
		}
	}
	ids, err := b.IDs(ctx)
	for _, id := range ids {
		if !hasSnapshot(b.earlier, id) {
			return in, fmt.Errorf("%w %s meanwhile", errOtherWriter, id)
		}
	}
	return in, err
}

// uploadParts writes the parts of a new snapshot, and records their hashes and sizes in it.
func (b *backupRun) uploadParts(ctx context.Context, d *draft, made *Snapshot) error {
	packs, err := b.compress(d.used.write)
	if err != nil {
		return err
	}
	defer packs.Close()
	made.Parts, made.Sizes = make(map[string]string), make(map[string]int64)
	parts := map[string]*Part{statePart: d.state, rootsPart: d.roots, packsPart: packs}
	for name, part := range parts {
		if err := b.upload(ctx, partFile(made.ID, name), part); err != nil {
			return err
		}
		made.Parts[name], made.Sizes[name] = part.sum, part.size
	}
	return nil
}

func (b *backupRun) upload(ctx context.Context, file string, part *Part) error {
	err := b.o.Folder.Create(ctx, file, func(w io.Writer) error {
		for in := part.compressed(); ; {
			n, err := io.CopyN(w, in, 1<<20)
			b.hooks.CountBytes(0, int(n))
			if err == io.EOF {
				return nil
			}
			if err := cmp.Or(err, b.limiter.wait(ctx, int(n))); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return nil
}
