package repository

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/blockhash"
)

// This file chooses the packs that a backup gives up. It writes their needed blocks again, so that
// they expire with the earlier snapshots.

// unusablePacks returns the packs that are damaged or archived.
func (c *catalog) unusablePacks() map[packID]bool {
	ids := make(map[packID]bool)
	for id, p := range c.packs {
		if p.archived || c.describeDamage(id) != "" {
			ids[id] = true
		}
	}
	return ids
}

// sparsePacks returns packs of which a snapshot needs less than half, the emptiest first, up to a
// hundredth of its size.
func (c *catalog) sparsePacks(previous Snapshot, used packUsage) map[packID]bool {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(used)), func(name string) bool {
		p := c.packs[idOf(name)]
		return p == nil || !p.isSparse(used[name])
	})
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(used[a], used[b]) })
	sparse := make(map[packID]bool)
	budget := int64(previous.Bytes / 100)
	for _, name := range names {
		if budget -= used[name]; budget < 0 && len(sparse) > 0 {
			break
		}
		sparse[idOf(name)] = true
	}
	return sparse
}

func (p *pack) isSparse(used int64) bool { return 2*(used+int64(len(carHeader))) < p.size }

// purge rewrites the packs that may have plaintext of a bucket that is now private. Those are all
// with any block that the new snapshot does not need, because the old blocks of a bucket are
// unknown. The packs of a previous snapshot that has been purged are clean.
func (b *backupRun) purge(ctx context.Context, d *draft) error {
	if len(d.privatized.finished()) == 0 && !b.Purge {
		return nil
	}
	d.purged = true
	doubtful := maps.Clone(d.used)
	clean := !b.Purge && b.previous.Purged && b.previous.Privatized.covers(d.privatized)
	maps.DeleteFunc(doubtful, func(name string, _ int64) bool {
		_, before := b.previousUsed[name]
		return before && clean || name > d.lastOldPack
	})
	if len(doubtful) == 0 {
		return nil
	}
	b.hooks.Step("looking for packs with unused blocks")
	dirty, err := b.packsWithUnused(ctx, d.roots, doubtful)
	if err != nil || len(dirty) == 0 {
		return err
	}
	b.purging = dirty
	maps.Copy(b.rewrite, dirty)
	if err := b.copyAndConfirm(ctx, d); err != nil {
		return err
	}
	for name := range d.used {
		if dirty[idOf(name)] { // one of its blocks was readable neither there nor on a member
			d.purged = false
		}
	}
	return nil
}

// salvage reads a block that no member supplies from its pack, if a purge gives that pack up.
// Otherwise the snapshot would need the pack, and keep the removed content in it.
func (b *backupRun) salvage(ctx context.Context, block cid.Cid) (data []byte, ok bool) {
	at, found, err := b.catalog.find(block)
	if err != nil || !found || !b.purging[at.pack] {
		return nil, false
	}
	data, err = b.readRange(ctx, at)
	return data, err == nil && blockhash.Matches(ctx, block, data)
}

// MayKeepPlaintext reports whether a snapshot still needs packs that may have the old blocks of a
// bucket that has become private.
func (s Snapshot) MayKeepPlaintext() bool { return !s.Purged && len(s.Privatized.finished()) > 0 }

// packsWithUnused returns the packs in among that have a block that no root references.
func (b *backupRun) packsWithUnused(ctx context.Context, roots *Part,
	among packUsage) (map[packID]bool, error) {
	walk := b.catalog.newAuditWalk()
	walk.markAll = true
	err := roots.eachRoot(func(r Root) error {
		_, err := walk.lossCauses(ctx, r)
		return err
	})
	if err != nil {
		return nil, err
	}
	dirty, err := b.catalog.packsWithUnvisited(ctx, walk.walk)
	maps.DeleteFunc(dirty, func(id packID, _ bool) bool {
		p := b.catalog.packs[id]
		return p == nil || among[p.name] == 0
	})
	return dirty, err
}

// ArchivedPacks counts the packs that the last job has found in an archive class.
func (repo *Repository) ArchivedPacks() (packs int) {
	for _, p := range repo.catalog.packs {
		if p.archived {
			packs++
		}
	}
	return packs
}
