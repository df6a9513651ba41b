package packs

import (
	"bufio"
	"encoding/binary"
	"errors"
	"os"

	"github.com/underlay/underlay/internal/disk"
)

// lane selects one of the packs that are open for writes. Each Class has a lane of the same number.
type lane uint8

const (
	// linksLane takes the kept blocks with links that leave a cold pack, so that they are not
	// uploaded and copied again.
	linksLane = lane(Cached) + 1
	lanes     = linksLane + 1
)

func (l lane) class() Class {
	if l == linksLane {
		return Kept
	}
	return Class(l)
}

// writerOf returns the writer of a pack, or nil if that is closed for writes. The caller holds mu.
func (s *Store) writerOf(p *pack) *writer {
	for _, w := range s.writers {
		if w != nil && w.pack == p {
			return w
		}
	}
	return nil
}

// writer appends to a pack. Store.mu guards it.
type writer struct {
	pack    *pack
	lane    lane
	file    *os.File
	buffer  *bufio.Writer
	list    []byte // of the pack, without a trailer
	head    int64  // offset of the next section; data after pack.end is not in the index yet
	advised int64  // the kernel was asked to write the bytes before this offset
}

const writeBuffer = 128 << 10

// observedFile reports the reads and writes of a pack to its volume.
type observedFile struct {
	file   *os.File
	volume *disk.Volume
}

// Write implements io.Writer.
func (f observedFile) Write(b []byte) (int, error) { return f.volume.Append(f.file, b) }

// ReadAt implements io.ReaderAt.
func (f observedFile) ReadAt(b []byte, at int64) (int, error) {
	return f.volume.ReadAt(f.file, b, at)
}

func (s *Store) buffered(file *os.File) *bufio.Writer {
	return bufio.NewWriterSize(observedFile{file, s.opts.Volume}, writeBuffer)
}

// write appends a section. A large block is not copied into the buffer.
func (w *writer) write(head, data []byte) error {
	if _, err := w.buffer.Write(head); err != nil {
		return err
	}
	if len(data) > writeBuffer {
		if err := w.buffer.Flush(); err != nil {
			return err
		}
	}
	_, err := w.buffer.Write(data)
	return err
}

// writer returns the pack that takes the next block of a lane.
func (b batch) writer(l lane) (*writer, error) {
	s := b.store
	if w := s.writers[l]; w != nil {
		if w.head < s.fullAt && len(w.list) < maxListBytes {
			return w, nil
		}
		if err := s.seal(w); err != nil {
			return nil, err
		}
	}
	if err := b.Set([]byte{keyNext}, binary.BigEndian.AppendUint32(nil, s.next+1), nil); err != nil {
		return nil, err
	}
	err := s.opts.Volume.Write(func() (err error) {
		s.writers[l], err = s.begin(l)
		return err
	})
	return s.writers[l], err
}

// begin creates a new pack. Its number is never used again.
func (s *Store) begin(l lane) (*writer, error) {
	class := l.class()
	p := &pack{number: s.next, class: class, packRecord: packRecord{end: int64(len(header))}}
	file, err := os.OpenFile(s.path(p.number, class), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	s.next++
	s.step()
	if _, err := file.WriteString(header); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	s.packs[p.number] = p
	s.dirDirty = true
	return &writer{pack: p, lane: l, file: file, buffer: s.buffered(file),
		list: []byte(listMagic), head: p.end}, nil
}

// reopen reopens a pack from an earlier process for appending.
func (s *Store) reopen(p *pack) (*writer, error) {
	raw, err := os.ReadFile(s.path(p.number, p.class) + listSuffix)
	if err != nil {
		return nil, err
	}
	_, covers, err := decodeList(raw)
	if err != nil {
		return nil, err
	}
	if covers != p.end {
		return nil, errList
	}
	file, err := os.OpenFile(s.path(p.number, p.class), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, err
	}
	return &writer{pack: p, lane: lane(p.class), file: file, buffer: s.buffered(file),
		list: raw[:len(raw)-listTrailer], head: p.end}, nil
}

// seal closes a pack for writes. The next sync covers it. Its list is not synced, because losing it
// only costs time.
func (s *Store) seal(w *writer) error {
	defer s.opts.Volume.Begin().End()
	if err := w.buffer.Flush(); err != nil {
		s.abandon(w)
		return err
	}
	s.writers[w.lane] = nil
	w.pack.end, w.pack.listBytes = w.head, int64(len(w.list))
	s.dirty[w.pack] = true
	s.cold.wake()
	s.step()
	path := s.path(w.pack.number, w.pack.class) + listSuffix
	if err := os.WriteFile(path, appendTrailer(w.list, w.head), 0o600); err != nil {
		s.opts.Logger.Warn("a pack has no list; a rebuild of the index will read all of it", "error", err)
		_ = os.Remove(path)
	}
	return w.file.Close()
}

// rotate closes the current packs for writes.
func (s *Store) rotate() error {
	var err error
	for _, w := range s.writers {
		if w != nil {
			err = errors.Join(err, s.seal(w))
		}
	}
	return err
}

// abandon closes a pack after a failed write, and truncates the data that is not in the index.
func (s *Store) abandon(w *writer) {
	defer s.opts.Volume.Begin().End()
	s.writers[w.lane] = nil
	_ = w.file.Truncate(w.pack.end) // on an error scans skip the rest, because its hash is wrong
	w.buffer.Reset(nil)
	_ = w.file.Close() // the next sync opens it again
}
