package packs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/loops"
)

// Delete removes a block if it exists. Reclaim frees its space later. A damaged block stays marked,
// because a pin may need it.
func (s *Store) Delete(hash multihash.Multihash) error {
	return s.edit(func(b batch) error {
		return b.forgetIf(hash, func(at location) bool { return !at.damaged })
	})
}

// DeleteCorrupt is Delete for a caller that takes every failed read for damage, as "ipfs repo
// verify" does. It keeps a cold block, and one that cannot be read for another reason.
func (s *Store) DeleteCorrupt(hash multihash.Multihash) error {
	at, err := s.find(hash)
	if err == nil {
		_, err = s.readBlock(nil, at)
	}
	switch {
	case errors.Is(err, ErrCold):
		return errors.New(`a cold block may be intact, and stays; "underlay verify --cold" checks it`)
	case err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, errDamaged):
		return fmt.Errorf("the block may be intact, and stays: %w", err)
	}
	return s.Delete(hash)
}

// ErrInUse reports a block that was not deleted, because it was used too recently.
var ErrInUse = errors.New("a running upload or pin may need the block; try again when it has ended")

// DeleteUnused is Delete, but returns ErrInUse for a block that was needed in a generation or
// later.
func (s *Store) DeleteUnused(hash multihash.Multihash, generation uint32) error {
	inUse := false
	err := s.edit(func(b batch) error {
		return b.forgetIf(hash, func(at location) bool {
			inUse = !at.damaged && !at.unusedSince(generation)
			return !at.damaged && !inUse
		})
	})
	if err == nil && inUse {
		return ErrInUse
	}
	return err
}

// Reclaim frees the space of removed blocks. It copies the live blocks out of packs whose share of
// waste exceeds share, and removes these packs, starting with those that have the least to copy. It
// returns the number of freed bytes.
func (s *Store) Reclaim(ctx context.Context, share float64) (freed int64, err error) {
	wasteful := func(p *pack) bool { return p.wastes(share) }
	s.mu.Lock()
	for _, w := range s.writers {
		if w != nil && wasteful(w.pack) {
			err = errors.Join(err, s.seal(w))
		}
	}
	s.mu.Unlock()
	order := s.sealed(func(p *pack) bool { return wasteful(p) && (p.class == Kept || p.live <= 0) })
	slices.SortStableFunc(order, func(a, b *pack) int { return cmp.Compare(a.live, b.live) })
	for _, p := range order {
		if err != nil {
			break
		}
		size := p.end - p.live
		if err = s.compact(ctx, p); err == nil {
			freed += size
		}
	}
	if err != nil {
		return freed, err
	}
	uploaded, err := s.reclaimUploaded(ctx)
	return freed + uploaded, err
}

// wastes reports whether removed blocks take more than a share of a pack.
func (r packRecord) wastes(share float64) bool { return float64(r.live) < float64(r.end)*(1-share) }

// maxSmallPacks is the number of small packs per class that Merge tolerates.
const maxSmallPacks = 8

// isSmall reports whether a pack is less than half full.
func (p *pack) isSmall(fullAt int64) bool {
	return p.end < fullAt/2 && p.listBytes < maxListBytes/2
}

// Merge combines small packs when there are many. Every crash leaves one, because only a pack that
// was closed properly takes more blocks.
func (s *Store) Merge(ctx context.Context) error {
	tolerated := maxSmallPacks
	if s.cold != nil { // small packs are not uploaded, and the disk may be small
		tolerated = 2
	}
	for _, class := range []Class{Kept, Cached} {
		small := s.sealed(func(p *pack) bool { return p.class == class && p.isSmall(s.fullAt) })
		if len(small) <= tolerated {
			continue
		}
		for _, p := range small {
			if err := s.compact(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// sealed returns the matching packs that are closed for writes and not uploaded, oldest first.
func (s *Store) sealed(matches func(*pack) bool) (all []*pack) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		if s.isIdle(p) && matches(p) {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, byNumber)
	return all
}

func byNumber(a, b *pack) int { return cmp.Compare(a.number, b.number) }

// isIdle reports whether a pack is only on the disk, and takes no more blocks. The caller holds mu.
func (s *Store) isIdle(p *pack) bool {
	return s.writerOf(p) == nil && p.reserved == 0 && !s.cold.entry(p.number).state.hasObject()
}

// beginEmptying keeps a pack from being uploaded until end is called. ok is false if it is too
// late for that.
func (s *Store) beginEmptying(p *pack) (end func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isIdle(p) {
		return nil, false
	}
	p.emptying++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		p.emptying--
	}, true
}

// compact copies the live blocks of a pack to the current one, and removes the pack.
func (s *Store) compact(ctx context.Context, p *pack) error {
	if err := s.emptyPack(ctx, p, s.rewrite); err != nil {
		return fmt.Errorf("free space of pack %d: %w", p.number, err)
	}
	return nil
}

// emptyPack passes the blocks of a pack to takeOut in small steps, and then removes the pack.
// takeOut must leave no index entry that points to the given copies.
func (s *Store) emptyPack(ctx context.Context, p *pack, takeOut func([]packEntry) error) error {
	end, ok := s.beginEmptying(p)
	if !ok {
		return nil
	}
	defer end()
	rebuilds := s.counts.rebuilds.Load()
	blocks, err := s.contents(p)
	if isPackLost(err) {
		return s.markPackLost(p.number, err)
	}
	if err != nil {
		return err
	}
	for len(blocks) > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		loops.Of(ctx).Advance()
		n := stepOf(blocks)
		if err := errors.Join(takeOut(blocks[:n]), s.dropCopies(blocks[:n]...)); err != nil {
			return err
		}
		blocks = blocks[n:]
	}
	return s.removePack(p, rebuilds)
}

// stepOf returns how many of the first blocks leave their pack in one step.
func stepOf(blocks []packEntry) (n int) {
	for size := 0; n < min(len(blocks), stepBlocks) && size < stepBytes; n++ {
		size += int(blocks[n].at.length)
	}
	return n
}

// rewrite stores blocks again, unless they have moved or gone. That does not count as a use.
func (s *Store) rewrite(some []packEntry) error {
	var intact []packEntry
	var content [][]byte
	for _, f := range some {
		at, err := s.find(f.hash)
		if errors.Is(err, ErrNotFound) || err == nil && !at.sameCopy(f.at) {
			continue
		}
		if err != nil {
			return err
		}
		data, err := s.readBlock(nil, at)
		if err == nil {
			intact, content = append(intact, packEntry{f.hash, at}), append(content, data)
		} else if errors.Is(err, errDamaged) {
			_, err = s.markDamaged(f.hash, at, err)
		}
		if err != nil {
			return err
		}
	}
	return s.edit(func(b batch) error {
		for i, f := range intact {
			if err := b.move(f, content[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// move appends the content of a block again, if f is still its current copy.
func (b batch) move(f packEntry, data []byte) error {
	now, err := lookUp(b.db, f.hash)
	if errors.Is(err, ErrNotFound) || err == nil && !now.sameCopy(f.at) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := b.forget(f.hash, now); err != nil {
		return err
	}
	moved := Block{Hash: f.hash, Codec: now.codec, Data: data}
	return b.appendAs(moved, now)
}

// removePack removes a pack that the caller has emptied. rebuilds is the count of rebuilt indexes
// before it began. Writes do not wait for the syncs.
func (s *Store) removePack(p *pack, rebuilds int64) error {
	if err := s.Sync(); err != nil {
		return err
	}
	if err := s.forgetPack(p, rebuilds); err != nil {
		return err
	}
	// After this sync, no entry on the disk points into the pack.
	if err := s.syncIndex(); err != nil {
		return err
	}
	defer s.cold.noteDeleted()
	return s.removeFiles(p.number, p.class)
}

// syncIndex returns when all earlier changes of the index are on the disk.
func (s *Store) syncIndex() error {
	return s.read(func(db *database.DB) error { return db.LogData(nil, pebble.Sync) })
}

// removeFiles removes the local file of a pack, and its list.
func (s *Store) removeFiles(number uint32, class Class) error {
	s.step()
	defer s.opts.Volume.Begin().End()
	s.files.Remove(number)
	path := s.path(number, class)
	if err := os.Remove(path + listSuffix); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	s.step()
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// errRebuilt keeps a pack whose removed blocks a new index may have again.
var errRebuilt = errors.New("the index of blocks was rebuilt while a pack was emptied; try again")

// forgetPack deletes the record of a pack, without a sync.
func (s *Store) forgetPack(p *pack, rebuilds int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *database.DB) error {
		if s.counts.rebuilds.Load() != rebuilds {
			return errRebuilt
		}
		if err := db.Delete(packKey(p.number), pebble.NoSync); err != nil {
			return err
		}
		if s.cold.entry(p.number).state == packStaying {
			if err := db.Delete(coldKey(p.number), pebble.NoSync); err != nil {
				return err
			}
		}
		s.forgetFile(p.number) // before change can rebuild the index
		return nil
	})
}

// Each calls f for every intact block of a snapshot, with its size.
func (s *Store) Each(ctx context.Context, f func(hash multihash.Multihash, size int) error) error {
	return s.eachEntry(ctx, func(hash multihash.Multihash, at location) error {
		if s.isLost(at) {
			return nil
		}
		return f(bytes.Clone(hash), int(at.length))
	})
}

// Evict removes the oldest packs of cached blocks until the given bytes are free. It returns the
// number of freed bytes.
func (s *Store) Evict(ctx context.Context, bytes int64) (freed int64, err error) {
	for _, p := range s.sealed(func(p *pack) bool { return p.class == Cached }) {
		if freed >= bytes {
			break
		}
		size := p.end
		if err := s.emptyPack(ctx, p, s.drop); err != nil {
			return freed, fmt.Errorf("remove cached blocks of pack %d: %w", p.number, err)
		}
		freed += size
	}
	return freed, nil
}

// drop removes blocks from the index, unless they have another copy by now.
func (s *Store) drop(blocks []packEntry) error {
	return s.edit(func(b batch) error {
		for _, f := range blocks {
			if err := b.forgetIf(f.hash, f.at.sameCopy); err != nil {
				return err
			}
		}
		return nil
	})
}
