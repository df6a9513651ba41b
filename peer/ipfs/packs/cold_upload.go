package packs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/pbscan"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// stayingShare is the share of blocks with links from which a pack is not worth an upload.
const stayingShare = 0.9

// awaitsUpload reports whether a pack is, or will soon be, uploaded. The caller holds mu.
func (s *Store) awaitsUpload(p *pack) bool {
	return p.class == Kept && p.object == nil && s.writerOf(p) == nil && !p.stays &&
		!p.isSmall(s.fullAt)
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

// uploadNext uploads a pack. It reports whether there was one.
func (s *Store) uploadNext(ctx context.Context) (bool, error) {
	p := s.reserveUpload()
	if p == nil {
		return false, nil
	}
	s.cold.wake() // another uploader may take the next
	s.mu.Lock()
	size, wasteful := p.end, p.wastes(coldWaste)
	if p.uploadName == "" { // every attempt sends the same bytes
		p.uploadName = cold.NewName()
	}
	o := &object{name: p.uploadName, size: size}
	s.mu.Unlock()
	if wasteful {
		s.release(p)
		return true, s.compact(ctx, p)
	}
	defer s.release(p)
	if err := s.upload(ctx, p, o); err != nil {
		return true, fmt.Errorf("upload pack %d: %w", p.number, err)
	}
	return true, nil
}

func (s *Store) upload(ctx context.Context, p *pack, o *object) error {
	if err := s.Sync(); err != nil {
		return err
	}
	buffer, _ := s.cold.buffers.Get().(*[]byte)
	if buffer == nil || int64(cap(*buffer)) < o.size {
		buffer = new(make([]byte, o.size, o.size+o.size/16))
	}
	content := (*buffer)[:o.size]
	blocks, err := s.readPack(p, content)
	if errors.Is(err, io.EOF) || isPackLost(err) {
		return errors.Join(err, s.FindLost())
	}
	if err != nil {
		return err
	}
	if float64(linkBytes(blocks)) >= stayingShare*float64(o.size) {
		s.cold.buffers.Put(buffer)
		return s.markStaying(p)
	}
	list := encodeColdList(blocks, o.size)
	if err := s.cold.store.Upload(ctx, o.name, list, content); err != nil {
		return err
	}
	s.cold.buffers.Put(buffer)
	o.noteSeen()
	s.step()
	return s.recordUpload(p, o, list)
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

func (s *Store) markStaying(p *pack) error {
	defer s.cold.changed.Wake()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.packs[p.number] != p {
		return nil
	}
	p.stays = true
	return s.saveRecords(pebble.NoSync, p)
}

// recordUpload gives a pack its object. After a crash before that, a listing takes the object in.
func (s *Store) recordUpload(p *pack, o *object, list []byte) (err error) {
	if o.listBytes, err = s.saveColdList(p.number, o, list); err != nil {
		return err
	}
	s.step()
	s.mu.Lock()
	defer s.mu.Unlock()
	p.uploadName = ""
	if s.packs[p.number] != p || p.end != o.size { // the file was lost meanwhile
		return os.Remove(s.coldListPath(p.number, o))
	}
	s.cold.update(p, func() { p.object = o })
	return s.saveRecords(pebble.NoSync, p)
}
