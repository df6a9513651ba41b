package packs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	pool "github.com/libp2p/go-buffer-pool"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/pbscan"
)

// unsyncedBytes bounds the data written but not yet synced. A Put that exceeds it also syncs.
const unsyncedBytes = 64 << 20

// Block is a block to store. The store keeps no reference to it.
type Block struct {
	Hash  multihash.Multihash
	Codec uint64
	Data  []byte
	// Copy marks a block that no reader waits for. If it is large, it soon leaves the page cache.
	Copy bool
}

// Put stores blocks that are absent or damaged. They are on the disk after the next Sync. A cached
// block that is put as Kept is copied to a pack of kept blocks.
func (s *Store) Put(class Class, blocks ...Block) error {
	return s.PutUntil(context.Background(), class, blocks...)
}

// PutUntil is Put. On a full disk it waits for uploads of cold packs only until ctx ends.
func (s *Store) PutUntil(ctx context.Context, class Class, blocks ...Block) error {
	return s.put(ctx, s.opts.Admit != nil, class, blocks)
}

// PutUnchecked is like Put, but does not check for free space.
func (s *Store) PutUnchecked(class Class, blocks ...Block) error {
	return s.put(context.Background(), false, class, blocks)
}

func (s *Store) put(ctx context.Context, admit bool, class Class, blocks []Block) error {
	if err := s.failure(); err != nil {
		return err
	}
	total := 0
	sums := make([]uint32, len(blocks))
	for i, b := range blocks {
		if len(b.Data) > maxBlock {
			return fmt.Errorf("store block of %d bytes: the limit is %d", len(b.Data), maxBlock)
		}
		total += len(b.Data)
		sums[i] = checksum(b.Data)
	}
	if class == Kept && s.cold.mayHaveDamage() { // hasAll or putExisting reads the cold ones
		for _, b := range blocks {
			s.Hint(b.Hash)
		}
	}
	if admit {
		if done, err := s.awaitAdmission(ctx, class, blocks, int64(total)); done || err != nil {
			return err
		}
	}
	here, err := s.putAbsent(class, blocks, sums)
	if err != nil {
		return err
	}
	var again []blockCopy
	for i, at := range here {
		err := s.putExisting(class, blocks[i], sums[i], at)
		if errors.Is(err, errUploaded) {
			again = append(again, blockCopy{packEntry{blocks[i].Hash, at}, blocks[i].Data})
		} else if err != nil {
			return err
		}
	}
	if err := s.storeAgain(again); err != nil {
		return err
	}
	s.advise()
	return s.syncEarly()
}

// awaitAdmission asks for space, and waits while uploads free the disk. done says that the blocks
// need none.
func (s *Store) awaitAdmission(ctx context.Context, class Class, blocks []Block,
	bytes int64) (done bool, err error) {
	for mayWait := class == Kept && s.cold != nil; ; {
		deleted := s.cold.deletedFiles()
		if err = s.opts.Admit(class, bytes); err == nil {
			return false, nil
		}
		if s.hasAll(class, blocks) {
			return true, nil
		}
		if !mayWait || !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrPlaceFull) {
			return false, err
		}
		mayWait = s.cold.awaitDisk(ctx, deleted) // after a failure, the next refusal names that
	}
}

// hasAll reports whether all blocks are stored already, so that putting them needs no free space.
func (s *Store) hasAll(class Class, blocks []Block) bool {
	for _, b := range blocks {
		at, err := s.find(b.Hash)
		if err != nil || s.isLost(at) || at.class > class || s.touch(class, b.Hash, at) != nil {
			return false
		}
		e := s.cold.entryAt(at)
		if e.state.isCold() && class == Kept && !s.cold.mayRelyOn(e.object, packEntry{b.Hash, at}) {
			return false
		}
	}
	return true
}

// putAbsent stores the blocks that the index does not have, and returns the locations of the
// others. It records the use of those in the same write.
func (s *Store) putAbsent(class Class, blocks []Block,
	sums []uint32) (here map[int]location, err error) {
	err = s.edit(func(b batch) error {
		here = nil
		seen := make(map[string]bool, len(blocks))
		for i, block := range blocks {
			at, err := lookUp(b.db, block.Hash)
			switch {
			case err == nil:
				if here == nil {
					here = make(map[int]location)
				}
				if here[i], err = b.touch(class, block.Hash, at); err != nil {
					return err
				}
				continue
			case !errors.Is(err, ErrNotFound):
				return err
			case len(blocks) > 1 && seen[string(block.Hash)]:
				continue
			}
			seen[string(block.Hash)] = len(blocks) > 1
			if err := b.append(class, block, sums[i]); err != nil {
				return fmt.Errorf("store block of %d bytes: %w", len(block.Data), err)
			}
		}
		return nil
	})
	return here, err
}

// putExisting checks that the stored copy of a block is intact and has the wanted class, and
// replaces it if not. It returns errUploaded if the caller must do that with moveSafely.
func (s *Store) putExisting(class Class, block Block, sum uint32, at location) error {
	if at.class <= class && !s.isLost(at) {
		buffer := pool.Get(len(block.Data))
		defer pool.Put(buffer)
		data, err := s.readBlock(buffer, at)
		switch e := s.cold.entryAt(at); {
		case err == nil && bytes.Equal(data, block.Data):
			err = s.touch(class, block.Hash, at)
		case e.state.hasObject() && sum == at.sum:
			err = s.putUploaded(class, block, at, e)
		default:
			err = ErrNotFound
		}
		if !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	return s.edit(func(b batch) error {
		now, err := lookUp(b.db, block.Hash)
		switch {
		case errors.Is(err, ErrNotFound):
		case err != nil:
			return err
		case !now.sameCopy(at) && !s.isLost(now) && now.class <= class:
			if class == Kept { // another call has stored or moved it
				now.used = s.generation.Load()
			}
			return b.Set(blockKey(block.Hash), now.encode(), nil)
		default:
			class = min(class, now.class) // a put as Cached may have repaired a kept block
			if s.isLost(now) {
				s.counts.repaired.Add(1)
			}
			if err := b.forget(block.Hash, now); err != nil {
				return err
			}
		}
		if err := b.append(class, block, sum); err != nil {
			return fmt.Errorf("store block of %d bytes: %w", len(block.Data), err)
		}
		return nil
	})
}

// batch collects changes to the index. Its creator holds mu.
type batch struct {
	database.Batch
	db    *database.DB // for lookups, which do not see the batch
	store *Store
	live  map[uint32]int64 // changes to the packs' live bytes
}

func (s *Store) newBatch(db *database.DB) batch {
	return batch{Batch: db.NewBatch(), db: db, store: s, live: make(map[uint32]int64)}
}

// edit locks mu, lets f fill a batch, and commits it. f runs again if the index was damaged.
func (s *Store) edit(f func(batch) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *database.DB) error {
		b := s.newBatch(db)
		defer b.Close()
		if err := f(b); err != nil {
			return err
		}
		return b.commit()
	})
}

// append writes a block to the pack of its class, and its location into the batch. The index has no
// entry for it: the caller has called forget for an old one.
func (b batch) append(class Class, block Block, sum uint32) error {
	return b.appendAs(block, location{class: class, sum: sum, used: b.store.generation.Load()})
}

// appendAs is append for a block that keeps the class, the checksum and the age of an entry.
func (b batch) appendAs(block Block, old location) error {
	_, at, err := b.write(lane(old.class), block, old.sum)
	if err != nil {
		return err
	}
	at.used, at.found = old.used, old.found
	return b.set(block.Hash, at)
}

// write writes a block to the pack of a lane. The index does not learn of the copy.
func (b batch) write(l lane, block Block, sum uint32) (*pack, location, error) {
	w, err := b.writer(l)
	if err != nil {
		return nil, location{}, err
	}
	head := sectionHead(block.Codec, block.Hash, len(block.Data))
	if err := w.write(head, block.Data); err != nil {
		b.store.abandon(w)
		return nil, location{}, err
	}
	at := location{
		pack: w.pack.number, offset: uint32(w.head) + uint32(len(head)), length: uint32(len(block.Data)),
		sum: sum, class: l.class(), codec: block.Codec, leaf: pbscan.IsLeaf(block.Data),
	}
	end := w.head + int64(len(head)+len(block.Data))
	if block.Copy && at.class == Kept && len(block.Data) >= minCopyBytes {
		b.store.copies.add(extent{w.pack.number, w.head, end})
	}
	w.head = end
	w.list = appendItem(w.list, block.Hash, at)
	b.live[at.pack] += 0 // so that commit stores the new length
	return w.pack, at, nil
}

// set adds the entry of a block in a pack. The caller has called forget for an old one.
func (b batch) set(hash multihash.Multihash, at location) error {
	b.live[at.pack] += packedSize(hash, at.length)
	return b.Set(blockKey(hash), at.encode(), nil)
}

// touch is Store.touch for an entry that was looked up under mu. It returns the new entry.
func (b batch) touch(class Class, hash multihash.Multihash, at location) (location, error) {
	now := b.store.generation.Load()
	if class == Cached || at.class == Cached || at.used >= now {
		return at, nil
	}
	at.used = now
	return at, b.Set(blockKey(hash), at.encode(), nil)
}

// forget deletes the entry of a block.
func (b batch) forget(hash multihash.Multihash, old location) error {
	if _, exists := b.store.recordOf(old.pack); exists {
		b.live[old.pack] -= packedSize(hash, old.length)
	}
	if old.damaged {
		b.store.counts.missing.Add(-1)
		if err := b.Delete(badKey(hash), nil); err != nil {
			return err
		}
	}
	return b.Delete(blockKey(hash), nil)
}

// forgetIf deletes the entry of a block if it exists and matches.
func (b batch) forgetIf(hash multihash.Multihash, matches func(location) bool) error {
	at, err := lookUp(b.db, hash)
	if errors.Is(err, ErrNotFound) || err == nil && !matches(at) {
		return nil
	}
	if err != nil {
		return err
	}
	return b.forget(hash, at)
}

// markDamaged makes a kept block count as absent until it is put again. A cached one is forgotten.
func (b batch) markDamaged(hash multihash.Multihash, at location) error {
	if at.class == Cached {
		return b.forget(hash, at)
	}
	at.damaged = true
	b.store.batchHasLoss = b.store.batchHasLoss || at.pack != 0
	b.store.counts.missing.Add(1)
	if err := b.Set(blockKey(hash), at.encode(), nil); err != nil {
		return err
	}
	return b.Set(badKey(hash), nil, nil)
}

// commit makes the appended blocks readable. It syncs only the marks of damaged blocks, which no
// lookup would find again after a crash.
func (b batch) commit() error {
	s := b.store
	if b.Empty() && len(b.live) == 0 {
		return nil
	}
	for _, w := range s.writers {
		if w == nil || w.head == w.pack.end {
			continue
		}
		if err := w.buffer.Flush(); err != nil {
			s.abandon(w)
			return err
		}
		s.step()
		w.pack.end = w.head
		s.dirty[w.pack] = true
	}
	for number, change := range b.live {
		record, _ := s.recordOf(number)
		record.live += change
		s.setLive(number, record.live)
		if err := b.Set(packKey(number), record.encode(), nil); err != nil {
			return err
		}
	}
	s.written++
	if s.batchHasLoss {
		s.batchHasLoss = false
		defer s.losses.listed.Add(1)
		return b.Commit(pebble.Sync)
	}
	return b.Commit(pebble.NoSync)
}
