package repository

import (
	"encoding/binary"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

const (
	// A pack is closed at packBytes or packBlocks. Both bound the memory of a backup.
	packBytes  = 16 << 20
	packBlocks = 16 << 10
	// maxPack bounds the pack size that a block list may state. It allows for one oversized block.
	maxPack = 1 << 30
	// maxUnlisted bounds the bytes of a pack's block list, and of a pack whose list is lost.
	maxUnlisted = 4 * packBytes
)

// carHeader begins every pack: CAR version 1, with the empty CID as its root.
const carHeader = "\x19\xa2\x65roots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00\x67version\x01"

// openPack is a pack in memory that is being filled.
type openPack struct {
	data    []byte
	entries []listEntry
}

// newPack returns an empty pack, which reuses a buffer.
func newPack(buffer []byte) openPack { return openPack{data: append(buffer[:0], carHeader...)} }

func (p *openPack) add(c cid.Cid, data []byte, links []cid.Cid) {
	p.data = binary.AppendUvarint(p.data, uint64(c.ByteLen()+len(data)))
	p.data = append(p.data, c.KeyString()...)
	p.entries = append(p.entries, listEntry{c, uint32(len(p.data)), uint32(len(data)), links})
	p.data = append(p.data, data...)
}

func (p *openPack) list() packList { return packList{int64(len(p.data)), p.entries} }

// scanPack rebuilds the list of a pack. It leaves out damaged blocks, and ends where it cannot find
// the next one.
func scanPack(data []byte) packList {
	var found []blockhash.Block
	var offsets []int
	for at := len(carHeader); at < len(data); {
		length, n := binary.Uvarint(data[at:])
		if n <= 0 || length > uint64(len(data)-at-n) {
			break
		}
		start := at + n
		at = start + int(length)
		n, c, err := cid.CidFromBytes(data[start:at])
		if err != nil {
			continue
		}
		found = append(found, blockhash.Block{Cid: c, Data: data[start+n : at]})
		offsets = append(offsets, start+n)
	}
	l := packList{size: int64(len(data))}
	for i, intact := range blockhash.MatchAll(found) {
		if b := found[i]; intact {
			l.entries = append(l.entries,
				listEntry{b.Cid, uint32(offsets[i]), uint32(len(b.Data)), linksOf(b.Cid, b.Data)})
		}
	}
	return l
}

// linksOf returns the links of a block. One that cannot be decoded has none, because no pin can
// keep anything below it.
func linksOf(c cid.Cid, data []byte) []cid.Cid {
	block, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return nil
	}
	links, _ := dags.DecodeLinks(block)
	return links
}

// inlineLinks reports whether a CID contains its block, and returns the links in that.
func inlineLinks(c cid.Cid) (links []cid.Cid, inline bool) {
	if c.Prefix().MhType != multihash.IDENTITY {
		return nil, false
	}
	hash, err := multihash.Decode(c.Hash())
	if err != nil {
		return nil, false
	}
	return linksOf(c, hash.Digest), true
}
