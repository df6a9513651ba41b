package packs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
)

// errDamaged reports a stored copy that differs from its checksum in the index.
var errDamaged = errors.New("the stored copy is damaged")

// Get returns a block in a new buffer, or ErrNotFound. Kept means that the caller needs the block
// beyond this read, so a cached one is copied to a pack of kept blocks.
func (s *Store) Get(class Class, hash multihash.Multihash) ([]byte, error) {
	return s.Read(context.Background(), hash, ReadOptions{Class: class})
}

// ReadOptions are the options of a read.
type ReadOptions struct {
	Class  Class
	Buffer []byte // the block is read into it, if it fits and is on the disk
	// LocalOnly refuses a read that needs the place, with ErrCold.
	LocalOnly bool
	// CacheCold keeps a copy of a cold block in the cache, if there is space.
	CacheCold bool
	// FromPlace ignores such a copy.
	FromPlace bool
}

// Read is Get with options. If the place fails, the error is ErrCannotRead.
func (s *Store) Read(ctx context.Context, hash multihash.Multihash, o ReadOptions) ([]byte, error) {
	for class := o.Class; ; {
		at, err := s.find(hash)
		if err != nil {
			return nil, err
		}
		data, err := s.readBlock(o.Buffer, at)
		if errors.Is(err, ErrCold) {
			if data, err = s.readCold(ctx, packEntry{hash, at}, o); errors.Is(err, ErrNotFound) {
				return nil, ErrNotFound
			}
		}
		switch {
		case err == nil && (class == Cached || at.class == Kept):
			err = s.touch(class, hash, at)
			if errors.Is(err, ErrNotFound) { // a collection has removed it meanwhile
				err = s.Put(class, Block{Hash: hash, Codec: at.codec, Data: data})
			}
			return data, err
		case err == nil:
			return data, s.Put(Kept, Block{Hash: hash, Codec: at.codec, Data: data})
		case !errors.Is(err, errDamaged):
			return nil, fmt.Errorf("read block %s: %w", hash.B58String(), err)
		}
		if moved, err := s.markDamaged(hash, at, err); err != nil || !moved {
			return nil, errors.Join(ErrNotFound, err)
		}
	}
}

// Size returns the size of a block, or ErrNotFound. With Kept the caller needs the block from now
// on, as in Get.
func (s *Store) Size(class Class, hash multihash.Multihash) (int, error) {
	at, err := s.find(hash)
	switch {
	case err != nil:
		return 0, err
	case s.isLost(at):
		return 0, errors.Join(ErrNotFound, s.touch(class, hash, at))
	case class == Kept && at.class == Cached:
		_, err = s.Get(Kept, hash)
	default:
		err = s.touch(class, hash, at)
	}
	return int(at.length), err
}

// Stored returns the size of a kept block whose copy needs no check: this process has stored it,
// or it is cold and the place has its pack. Otherwise it returns ErrNotFound. The caller needs the
// block from now on, as in Get.
func (s *Store) Stored(hash multihash.Multihash) (int, error) {
	at, err := s.find(hash)
	if err != nil {
		return 0, err
	}
	sure := at.pack >= s.firstPack
	if e := s.cold.entryAt(at); e.state.isCold() {
		sure = !s.isLost(at) && s.cold.confirm(e.object)
	}
	if at.damaged || at.class != Kept || !sure {
		return 0, ErrNotFound
	}
	return int(at.length), s.touch(Kept, hash, at)
}

func (s *Store) find(hash multihash.Multihash) (at location, err error) {
	err = s.read(func(db *database.DB) error {
		at, err = lookUp(db, hash)
		return err
	})
	return at, err
}

// readBlock reads and checks the copy of a block, into data if it fits. It returns ErrCold if the
// copy is only in the place.
func (s *Store) readBlock(data []byte, at location) ([]byte, error) {
	if s.cold.isCold(at) {
		return nil, ErrCold
	}
	defer s.opts.Volume.Begin().End()
	if data == nil || len(data) < int(at.length) {
		data = make([]byte, at.length)
	}
	data = data[:at.length]
	for {
		file, err := s.file(at)
		if err == nil {
			_, err = file.ReadAt(data, int64(at.offset))
		}
		switch {
		case err == nil && checksum(data) == at.sum:
			return data, nil
		case err == nil:
			return nil, errDamaged
		case errors.Is(err, os.ErrClosed): // evicted from the open files; reopen it
			s.files.Remove(at.pack)
		case isPackLost(err) && s.cold.isCold(at):
			return nil, ErrCold
		case errors.Is(err, io.EOF), errors.Is(err, syscall.EIO), isPackLost(err):
			return nil, fmt.Errorf("%w: %w", errDamaged, err)
		default:
			return nil, err
		}
	}
}

// isPackLost reports whether an error means that a pack is lost. Denied permission does not: the
// blocks are intact, and readable again when the owner or the mode is corrected.
func isPackLost(err error) bool { return errors.Is(err, os.ErrNotExist) }

// file returns a pack, open for reads. Another read may evict and close it.
func (s *Store) file(at location) (*os.File, error) {
	if f, ok := s.files.Get(at.pack); ok {
		return f, nil
	}
	f, err := os.Open(s.path(at.pack, at.class))
	if err != nil {
		return nil, err
	}
	if old, ok, _ := s.files.PeekOrAdd(at.pack, f); ok {
		_ = f.Close()
		return old, nil
	}
	if s.cold.isCold(at) { // an open file would keep its space
		s.files.Remove(at.pack)
		return nil, os.ErrNotExist
	}
	return f, nil
}

// touch records that a kept block is needed in this generation, see Sweep. It returns ErrNotFound
// if the block is gone.
func (s *Store) touch(class Class, hash multihash.Multihash, at location) error {
	if class == Cached || at.used >= s.generation.Load() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(db *database.DB) error {
		now, err := lookUp(db, hash)
		if err != nil {
			return err
		}
		now.used = s.generation.Load()
		return db.Set(blockKey(hash), now.encode(), pebble.NoSync)
	})
}

// markDamaged makes a block count as absent until it is put again. It reports whether the block has
// moved meanwhile.
func (s *Store) markDamaged(hash multihash.Multihash, at location,
	cause error) (moved bool, err error) {
	if isPackLost(cause) {
		if err := s.markPackLost(at.pack, cause); err != nil {
			return false, err
		}
	}
	if s.rescue(packEntry{hash, at}) {
		return true, nil
	}
	return s.markCopyDamaged(hash, at, s.path(at.pack, at.class), cause)
}

// markCopyDamaged is markDamaged for a copy that nothing can replace. file is for the log.
func (s *Store) markCopyDamaged(hash multihash.Multihash, at location, file string,
	cause error) (moved bool, err error) {
	known := true
	err = s.edit(func(b batch) error {
		now, err := lookUp(b.db, hash)
		if err != nil {
			return err
		}
		moved = !now.sameCopy(at)
		if moved || now.damaged {
			return nil
		}
		p := s.packs[at.pack]
		known = p != nil && at.end() > p.end // lost before a sync
		return b.markDamaged(hash, now)
	})
	if !known && !moved && err == nil {
		s.reportDamage(file, cause, "cid", cid.NewCidV1(at.codec, hash))
	}
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return moved, err
}

// Untrusted reports whether the index was rebuilt since the last call of MarkTrusted. A rebuilt
// index is missing the blocks of lost packs.
func (s *Store) Untrusted() (untrusted bool, err error) {
	err = s.read(func(db *database.DB) error {
		untrusted, err = hasFlag(db, keyUntrusted)
		return err
	})
	return untrusted, err
}

// MarkTrusted marks a rebuilt index as trusted. MarkMissing must have been called for every missing
// block.
func (s *Store) MarkTrusted() error {
	return s.read(func(db *database.DB) error { return db.Delete([]byte{keyUntrusted}, pebble.Sync) })
}

// MarkMissing records a missing block, as if its copy were damaged. That is a new loss, unless the
// index is untrusted: its rebuild has counted as the loss of all such blocks.
func (s *Store) MarkMissing(codec uint64, hash multihash.Multihash) error {
	return s.edit(func(b batch) error {
		if _, err := lookUp(b.db, hash); !errors.Is(err, ErrNotFound) {
			return err
		}
		if counted, err := hasFlag(b.db, keyUntrusted); !counted || err != nil {
			s.NoteLoss()
		}
		return b.markDamaged(hash, location{class: Kept, codec: codec, used: s.generation.Load()})
	})
}

// MissingBlock is a block whose copy is damaged or lost.
type MissingBlock struct {
	Hash  multihash.Multihash
	Codec uint64
}

// Missing lists up to limit blocks whose copy is damaged or lost, in the order of their hashes.
// It begins after the given hash, which may be nil.
func (s *Store) Missing(after multihash.Multihash, limit int) (all []MissingBlock, err error) {
	x, release, err := s.acquire()
	if err != nil {
		return nil, err
	}
	defer release()
	s.mu.Lock()
	written := s.written
	s.mu.Unlock()
	it, err := x.db.NewIter(keySpace(keyBad))
	if err != nil {
		return nil, err
	}
	for ok := it.SeekGE(append(badKey(after), 0)); ok && len(all) < limit; ok = it.Next() {
		hash := multihash.Multihash(bytes.Clone(it.Key()[1:]))
		at, err := lookUp(x.db, hash)
		if err == nil && at.damaged {
			all = append(all, MissingBlock{hash, at.codec})
		} else if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, errors.Join(err, it.Close())
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if after == nil && len(all) < limit && s.written == written { // the list is whole and current
		s.counts.missing.Store(int64(len(all)))
	}
	return all, it.Close()
}

// reportDamage logs and counts damage in a file.
func (s *Store) reportDamage(file string, cause error, details ...any) {
	s.counts.damaged.Add(1)
	s.opts.Logger.With(details...).Error("stored blocks are damaged", "file", file, "error", cause)
}
