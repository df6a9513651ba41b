package packs

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"syscall"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// header begins each pack. The format CAR v1 needs a root, so it has the empty identity CID
// "bafkqaaa".
const header = "\x19\xa2eroots\x81\xd8*E\x00\x01U\x00\x00gversion\x01"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// sectionHead returns the bytes before a block's data: the section's length and the block's CID.
func sectionHead(codec uint64, hash multihash.Multihash, length int) []byte {
	id := binary.AppendUvarint([]byte{1}, codec)
	b := binary.AppendUvarint(make([]byte, 0, 64), uint64(len(id)+len(hash)+length))
	return append(append(b, id...), hash...)
}

// zeroFillReader reads a file and returns zeros for the pages that the disk cannot read.
type zeroFillReader struct{ io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (r zeroFillReader) ReadAt(b []byte, at int64) (n int, err error) {
	n, err = r.ReaderAt.ReadAt(b, at)
	if !errors.Is(err, syscall.EIO) {
		return n, err
	}
	const page = 4096
	for n = 0; n < len(b); {
		part := b[n:min(len(b), n+page-int((at+int64(n))%page))]
		read, err := r.ReaderAt.ReadAt(part, at+int64(n))
		if errors.Is(err, syscall.EIO) {
			clear(part)
			read = len(part)
			err = nil
		}
		n += read
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

type packEntry struct {
	hash multihash.Multihash
	at   location
}

var errNoSection = errors.New("no whole block")

// readSection reads the block whose section begins at an offset, and checks its hash. next is the
// offset of the next section, or 0 if the length is impossible.
func readSection(r io.ReaderAt, from, end int64) (f packEntry, next int64, err error) {
	var lengthBytes [binary.MaxVarintLen64]byte
	n, err := r.ReadAt(lengthBytes[:min(int64(len(lengthBytes)), end-from)], from)
	if n == 0 {
		return f, 0, errors.Join(errNoSection, err)
	}
	length, skip := binary.Uvarint(lengthBytes[:n])
	if skip <= 0 || length < 4 || int64(length) > end-from-int64(skip) {
		return f, 0, errNoSection
	}
	next = from + int64(skip) + int64(length)
	section := make([]byte, length)
	if _, err := r.ReadAt(section, from+int64(skip)); err != nil {
		return f, next, err
	}
	idLength, c, err := cid.CidFromBytes(section)
	if err != nil {
		return f, next, errNoSection
	}
	data := section[idLength:]
	if sum, err := c.Prefix().Sum(data); err != nil || !bytes.Equal(sum.Hash(), c.Hash()) {
		return f, next, errNoSection
	}
	at := location{offset: uint32(next) - uint32(len(data)), length: uint32(len(data)),
		sum: checksum(data), codec: c.Type()}
	return packEntry{c.Hash(), at}, next, nil
}

// scanSections returns the whole blocks between two offsets, and the end of the last. It skips
// damaged data.
func scanSections(r io.ReaderAt, from, end int64) (blocks []packEntry, last int64, err error) {
	last = from
	for at := from; at < end; {
		block, next, err := readSection(r, at, end)
		if err == nil {
			blocks = append(blocks, block)
			last = next
			at = next
			continue
		}
		if next > 0 { // the length may be right although the content is wrong
			if _, _, err := readSection(r, next, end); err == nil {
				at = next
				continue
			}
		}
		at, err = nextSection(r, at+1, end)
		if err != nil {
			return blocks, last, err
		}
	}
	return blocks, last, nil
}

// sha256Hash is the multihash prefix that nextSection searches for.
var sha256Hash = []byte{multihash.SHA2_256, 32}

// nextSection returns where the next whole block with a SHA2-256 hash begins, or end.
func nextSection(r io.ReaderAt, from, end int64) (int64, error) {
	in := bufio.NewReaderSize(io.NewSectionReader(r, from, end-from), 1<<20)
	for at := from; ; {
		window, err := in.Peek(1 << 20)
		for i := 0; ; i++ {
			j := bytes.Index(window[i:], sha256Hash)
			if j < 0 {
				break
			}
			i += j
			if start := sectionStart(r, at, window[:i], end); start > 0 {
				return start, nil
			}
		}
		if err != nil { // the window reaches the end
			if errors.Is(err, io.EOF) {
				return end, nil
			}
			return end, err
		}
		const overlap = 32 // longer than the bytes before a hash
		_, _ = in.Discard(len(window) - overlap)
		at += int64(len(window) - overlap)
	}
}

// sectionStart returns the start of the section whose hash directly follows the given bytes. at is
// their offset in the pack. It returns 0 if there is no intact section.
func sectionStart(r io.ReaderAt, at int64, before []byte, end int64) int64 {
	const most = 16 // bytes of a length and the beginning of a CID
	for back := 3; back <= min(most, len(before)); back++ {
		start := len(before) - back
		_, n := binary.Uvarint(before[start:])
		if n <= 0 || start+n >= len(before) || before[start+n] != 1 {
			continue
		}
		if _, _, err := readSection(r, at+int64(start), end); err == nil {
			return at + int64(start)
		}
	}
	return 0
}
