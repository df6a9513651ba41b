package pages

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/varint"
)

const (
	// Parts is the number of parts of a list. The first hex digit of its hash decides an entry's part.
	Parts = 16
	// bufferBytes is the size at which a part moves its entries from memory to its file.
	bufferBytes = 64 << 10
	// A Set refuses entries beyond this multiple of the limits of a list. The excess allows for
	// entries that its user leaves out later.
	setFactor = 2
)

var errTooLarge = fmt.Errorf("mirrors read at most %d pins and %d MiB in a list; divide the pins "+
	"with --name or --label", MaxEntries, MaxBytes>>20)

// Set collects the entries of a list. It keeps about a megabyte in memory, and the rest in
// temporary files, from which it is read one part at a time.
//
// The zero value is empty. Only one goroutine may use it. Close frees the files.
type Set struct {
	// Dir is the directory for the files, which have no names; empty: the system's temporary one.
	Dir string

	parts   [Parts]part
	summary Summary
	encoded int // bytes in all parts
}

// Summary describes the entries of a Set. Sets with the same entries have equal summaries.
type Summary struct {
	Entries int
	Bytes   uint64 // the sum of their sizes
	digest  [sha256.Size]byte
}

// part has encoded entries: first those in its file, and then those in its buffer.
type part struct {
	file      *os.File // nil until the buffer has been full
	fileBytes int64
	buffer    []byte
}

// Summary returns the summary of the entries so far.
func (s *Set) Summary() Summary { return s.summary }

// Add adds an entry. It fails if the set is far above the limits of a list, or a file cannot be
// written.
func (s *Set) Add(e Entry) error {
	if s.summary.Entries >= setFactor*MaxEntries || s.encoded >= setFactor*MaxBytes {
		return errTooLarge
	}
	p := &s.parts[sha256.Sum256(e.Cid.Bytes())[0]>>4]
	start := len(p.buffer)
	p.buffer = appendEntry(p.buffer, e)
	digest := sha256.Sum256(p.buffer[start:])
	subtle.XORBytes(s.summary.digest[:], s.summary.digest[:], digest[:])
	s.summary.Entries++
	s.summary.Bytes += e.Size
	s.encoded += len(p.buffer) - start
	if len(p.buffer) < bufferBytes {
		return nil
	}
	if err := p.flush(s.Dir); err != nil {
		return fmt.Errorf("write a temporary file for the list: %w", err)
	}
	return nil
}

func appendEntry(b []byte, e Entry) []byte {
	mode := ""
	if e.Direct {
		mode = direct
	}
	for _, text := range []string{e.Cid.KeyString(), shortName(e.Name), mode} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return binary.AppendUvarint(b, e.Size)
}

func (p *part) flush(dir string) (err error) {
	if p.file == nil {
		if p.file, err = os.CreateTemp(dir, "list-"); err != nil {
			return err
		}
		if err := os.Remove(p.file.Name()); err != nil { // so that a crash leaves nothing
			return err
		}
	}
	if _, err := p.file.WriteAt(p.buffer, p.fileBytes); err != nil {
		return err
	}
	p.fileBytes += int64(len(p.buffer))
	p.buffer = p.buffer[:0]
	return nil
}

// Part returns the entries of a part, whose number is below Parts.
func (s *Set) Part(number int) (entries []Entry, err error) {
	p := &s.parts[number]
	encoded := make([]byte, p.fileBytes, int(p.fileBytes)+len(p.buffer))
	if p.file != nil {
		_, err = io.ReadFull(io.NewSectionReader(p.file, 0, p.fileBytes), encoded)
	}
	in := varint.Reader{Rest: append(encoded, p.buffer...), Corrupt: disk.ErrCorrupt}
	for err == nil && len(in.Rest) > 0 {
		raw := in.Bytes()
		e := Entry{Name: string(in.Bytes()), Direct: len(in.Bytes()) > 0, Size: in.Uvarint()}
		e.Cid, err = cid.Cast(raw)
		entries = append(entries, e)
	}
	if err = errors.Join(err, in.Err); err != nil {
		return nil, fmt.Errorf("read a temporary file of the list: %w", err)
	}
	return entries, nil
}

// Close empties the set.
func (s *Set) Close() {
	for _, p := range &s.parts {
		if p.file != nil {
			_ = p.file.Close() // its content is no longer needed
		}
	}
	*s = Set{Dir: s.Dir}
}
