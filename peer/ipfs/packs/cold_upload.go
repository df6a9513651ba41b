package packs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/underlay/underlay/internal/pbscan"
)

// awaitsUpload reports whether a pack is, or will soon be, uploaded. The caller holds mu.
func (s *Store) awaitsUpload(p *pack) bool {
	if p.class != Kept || s.writerOf(p) != nil || p.isSmall(s.fullAt) {
		return false
	}
	state := s.cold.entry(p.number).state
	return state == packLocal || state == packUploading
}

// reserveUpload returns the oldest pack that nobody uploads or empties yet, or nil.
func (s *Store) reserveUpload() (oldest *pack) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		if s.awaitsUpload(p) && p.reserved == 0 && p.emptying == 0 &&
			(oldest == nil || p.number < oldest.number) {
			oldest = p
		}
	}
	if oldest != nil {
		oldest.reserved++
	}
	return oldest
}

// lendFullPack calls upload for the oldest pack that awaits it, and reports whether there was one.
// Nobody else uploads or empties the pack meanwhile. A pack that is half waste is compacted
// instead. After an error, upload may keep using the content.
func (s *Store) lendFullPack(ctx context.Context, upload func(fullPack) error) (bool, error) {
	p := s.reserveUpload()
	if p == nil {
		return false, nil
	}
	s.cold.wake() // another uploader may take the next
	s.mu.Lock()
	size, wasteful := p.end, p.wastes(coldWaste)
	s.mu.Unlock()
	if wasteful {
		s.release(p)
		return true, s.compact(ctx, p)
	}
	defer s.release(p)
	if err := s.lendContent(p, size, upload); err != nil {
		return true, fmt.Errorf("upload pack %d: %w", p.number, err)
	}
	return true, nil
}

func (s *Store) lendContent(p *pack, size int64, upload func(fullPack) error) error {
	if err := s.Sync(); err != nil {
		return err
	}
	buffer, _ := s.packBuffers.Get().(*[]byte)
	if buffer == nil || int64(cap(*buffer)) < size {
		buffer = new(make([]byte, size, size+size/16))
	}
	content := (*buffer)[:size]
	blocks, err := s.readPack(p, content)
	if errors.Is(err, io.EOF) || isPackLost(err) {
		return errors.Join(err, s.FindLost())
	}
	if err != nil {
		return err
	}
	if err := upload(fullPack{p.number, content, blocks}); err != nil {
		return err
	}
	s.packBuffers.Put(buffer)
	return nil
}

// readPack reads a whole pack, and returns its intact blocks with their flags. It marks the others
// as damaged.
func (s *Store) readPack(p *pack, content []byte) (intact []packEntry, err error) {
	blocks, err := s.contents(p)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(s.path(p.number, p.class))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	const step = 4 << 20 // so that a slow disk does not look sick
	for from := 0; from < len(content); from += step {
		part := content[from:min(from+step, len(content))]
		_, err := zeroFillReader{observedFile{file, s.opts.Volume}}.ReadAt(part, int64(from))
		if err != nil {
			return nil, err
		}
	}
	for _, f := range blocks {
		if data, ok := blockIn(content, f.at); ok {
			intact = append(intact, withFlags(f, data))
		} else if _, err := s.markDamaged(f.hash, f.at, errDamaged); err != nil {
			return nil, err
		}
	}
	return intact, nil
}

// blockIn returns a block from the content of its pack, if it is intact.
func blockIn(content []byte, at location) (data []byte, intact bool) {
	if at.end() > int64(len(content)) {
		return nil, false
	}
	data = content[at.offset:at.end()]
	return data, checksum(data) == at.sum
}

func withFlags(f packEntry, data []byte) packEntry {
	f.at.leaf, f.at.links = pbscan.IsLeaf(data), mayHaveLinks(f.at.codec, data)
	return f
}

func linkBytes(blocks []packEntry) (bytes int64) {
	for _, f := range withLinks(blocks) {
		bytes += packedSize(f.hash, f.at.length)
	}
	return bytes
}

func withLinks(blocks []packEntry) []packEntry {
	return slices.DeleteFunc(slices.Clone(blocks), func(f packEntry) bool { return !f.at.links })
}
