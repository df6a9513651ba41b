package packs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/multiformats/go-multihash"
)

// A list names the blocks in a pack, so that a lost index is rebuilt without reading all data:
// listMagic, an item for each block, then a trailer. Numbers are big endian.
//
//	item     uvarint length of the multihash, multihash, uvarint codec,
//	         offset, length, CRC32C (4 each)
//	trailer  how much of the pack the list covers (8), CRC32C of all before (4)
//
// The list of an uploaded pack begins with coldListMagic, and each item ends with a byte of flags.
const (
	listMagic     = "packlst1"
	coldListMagic = "packlst2"
	listSuffix    = ".list"
	listTrailer   = 12
	usualItem     = 48 // bytes, with SHA2-256
)

// The flags of an item: see isLeaf and mayHaveLinks.
const itemLeaf, itemLinks = 1, 2

var errList = errors.New("damaged list of a pack")

// appendItem adds a block to a list that has no trailer yet.
func appendItem(b []byte, hash multihash.Multihash, at location) []byte {
	b = binary.AppendUvarint(b, uint64(len(hash)))
	b = append(b, hash...)
	b = binary.AppendUvarint(b, at.codec)
	b = binary.BigEndian.AppendUint32(b, at.offset)
	b = binary.BigEndian.AppendUint32(b, at.length)
	return binary.BigEndian.AppendUint32(b, at.sum)
}

func appendTrailer(b []byte, covers int64) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(covers))
	return binary.BigEndian.AppendUint32(b, checksum(b))
}

// encodeColdList returns the list of an uploaded pack.
func encodeColdList(blocks []packEntry, covers int64) []byte {
	b := append(make([]byte, 0, (len(blocks)+1)*(usualItem+1)), coldListMagic...)
	for _, f := range blocks {
		flags := byte(0)
		if f.at.leaf {
			flags |= itemLeaf
		}
		if f.at.links {
			flags |= itemLinks
		}
		b = append(appendItem(b, f.hash, f.at), flags)
	}
	return appendTrailer(b, covers)
}

func decodeList(b []byte) (blocks []packEntry, covers int64, err error) {
	return decodeListOf(listMagic, b)
}

// decodeListOf decodes a list that begins with a magic text.
func decodeListOf(magic string, b []byte) (blocks []packEntry, covers int64, err error) {
	if len(b) < len(magic)+listTrailer || string(b[:len(magic)]) != magic {
		return nil, 0, errList
	}
	body := b[:len(b)-4]
	sum := binary.BigEndian.Uint32(b[len(b)-4:])
	if checksum(body) != sum {
		return nil, 0, errList
	}
	covers = int64(binary.BigEndian.Uint64(body[len(body)-8:]))
	blocks = make([]packEntry, 0, len(body)/usualItem)
	for rest := body[len(magic) : len(body)-8]; len(rest) > 0; {
		var f packEntry
		f, rest, err = decodeItem(rest)
		if err != nil {
			return nil, 0, err
		}
		if magic == coldListMagic {
			if len(rest) == 0 {
				return nil, 0, errList
			}
			f.at.leaf, f.at.links, rest = rest[0]&itemLeaf != 0, rest[0]&itemLinks != 0, rest[1:]
		}
		blocks = append(blocks, f)
	}
	return blocks, covers, nil
}

func decodeItem(b []byte) (f packEntry, rest []byte, err error) {
	length, n := binary.Uvarint(b)
	if n <= 0 || length > uint64(len(b)-n) {
		return f, nil, errList
	}
	f.hash, b = b[n:n+int(length)], b[n+int(length):]
	codec, n := binary.Uvarint(b)
	if n <= 0 || len(b)-n < 12 {
		return f, nil, errList
	}
	f.at.codec = codec
	b = b[n:]
	f.at.offset = binary.BigEndian.Uint32(b)
	f.at.length = binary.BigEndian.Uint32(b[4:])
	f.at.sum = binary.BigEndian.Uint32(b[8:])
	return f, b[12:], nil
}

// readList returns the listed blocks of a pack, and the offset up to which the list covers the
// pack. A missing or damaged list covers only the header.
func (s *Store) readList(p *pack) (blocks []packEntry, covers int64) {
	defer s.opts.Volume.Begin().End()
	raw, err := os.ReadFile(s.path(p.number, p.class) + listSuffix)
	if err == nil {
		blocks, covers, err = decodeList(raw)
	}
	if err != nil {
		return nil, int64(len(header))
	}
	return blocks, covers
}

// contents returns the blocks of a pack in their order: first the listed ones, then any that a scan
// finds after them. The list may be wrong about damaged blocks, but reads check them.
func (s *Store) contents(p *pack) ([]packEntry, error) {
	blocks, covers := s.readList(p)
	file, err := os.Open(s.path(p.number, p.class))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	observed := observedFile{file, s.opts.Volume}
	unlisted, _, err := scanSections(zeroFillReader{observed}, covers, info.Size())
	if err != nil {
		return nil, fmt.Errorf("read pack %s: %w", file.Name(), err)
	}
	blocks = append(blocks, unlisted...)
	for i := range blocks {
		blocks[i].at.pack = p.number
		blocks[i].at.class = p.class
	}
	return blocks, nil
}
