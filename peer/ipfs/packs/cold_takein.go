package packs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/loops"
)

// An object that the disk does not know is taken in: it becomes a cold pack. This one rule handles
// crashes, restored disks and leaks.

// knownNames returns the names of the objects that the disk has recorded, uploads or deletes.
func (s *Store) knownNames() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cold.mu.RLock()
	defer s.cold.mu.RUnlock()
	names := make(map[string]bool, len(s.cold.packs))
	for _, p := range s.packs {
		names[p.uploadName] = true
	}
	for _, p := range s.cold.packs {
		names[p.object.name] = true
	}
	for name := range s.cold.doomed {
		names[name] = true
	}
	return names
}

// takeInUnknown takes in the objects that a crash, an older disk or another disk has left.
func (s *Store) takeInUnknown(ctx context.Context, listed map[string]folder.File) (err error) {
	known := s.knownNames()
	for name, file := range listed {
		if known[name] || ctx.Err() != nil {
			continue
		}
		loops.Of(ctx).Advance()
		o := &object{name: name, size: file.Size, cold: true}
		if failure := s.takeIn(ctx, o); errors.Is(failure, folder.ErrArchived) {
			err = failure
		} else if failure != nil {
			return failure
		}
	}
	return err
}

func (s *Store) takeIn(ctx context.Context, o *object) error {
	blocks, err := s.downloadList(ctx, o)
	if err != nil {
		return fmt.Errorf("take in %s: %w", s.cold.store.Describe(o.name), err)
	}
	s.mu.Lock()
	p := &pack{number: s.next, class: Kept, packRecord: packRecord{end: o.size, synced: o.size}}
	s.next++
	s.mu.Unlock()
	if o.listBytes, err = s.saveColdList(p.number, o, encodeColdList(blocks, o.size)); err != nil {
		return err
	}
	s.step()
	s.mu.Lock()
	s.cold.update(p, func() { p.object = o })
	s.mu.Unlock()
	return s.takeInBlocks(p, blocks)
}

// takeInBlocks adds the blocks of a cold pack to the index, where that has no usable copy. The
// collector then decides about them.
func (s *Store) takeInBlocks(p *pack, blocks []packEntry) error {
	revived := false
	err := s.edit(func(b batch) error {
		seen := make(map[string]bool, len(blocks))
		for _, f := range blocks {
			known, err := lookUp(b.db, f.hash)
			if err == nil && known.class == Kept && !s.isLost(known) || seen[string(f.hash)] {
				continue
			}
			if seen[string(f.hash)] = true; err == nil {
				err = b.forget(f.hash, known)
			}
			if err != nil && !errors.Is(err, ErrNotFound) {
				return err
			}
			f.at.pack, f.at.used, revived = p.number, s.generation.Load(), true
			if err := b.set(p, f.hash, f.at); err != nil {
				return err
			}
		}
		return setRecords(b.Batch, p)
	})
	if revived {
		s.cold.noteRevival()
	}
	return err
}

// downloadList returns the blocks of an object, from its list in the place. Without a fitting list
// it reads the object itself. A missing object has no blocks.
func (s *Store) downloadList(ctx context.Context, o *object) ([]packEntry, error) {
	raw, err := s.cold.store.ReadList(ctx, o.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if blocks, covers, err := decodeListOf(coldListMagic, raw); err == nil && covers == o.size {
		return blocks, nil
	}
	if o.size > MaxPackSize+maxBlock {
		return nil, nil // it is no pack
	}
	content, err := s.cold.store.Download(ctx, o.name, o.size)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, s.cold.store.Ping(ctx) // its bucket or volume may be missing
	}
	if err != nil {
		return nil, err
	}
	blocks, _, err := scanSections(bytes.NewReader(content), int64(len(header)), o.size)
	for i, f := range blocks {
		blocks[i] = withFlags(f, content[f.at.offset:f.at.end()])
	}
	return blocks, err
}
