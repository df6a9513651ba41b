package packs

import (
	"encoding/binary"
	"errors"

	"github.com/multiformats/go-multihash"
)

// Keys of the index. The first byte selects the key space.
const (
	keyBlock      = 'b' // then the multihash: a location
	keyBad        = 'd' // then the multihash, for each entry that is marked as damaged
	keyPack       = 'p' // then the pack's number, 4 bytes: a packRecord
	keyNext       = 'n' // the number of the next pack, 4 bytes
	keyGeneration = 'g' // the current generation, 4 bytes
	keyWhole      = 'w' // present once the index covers all packs
	keyClean      = 'c' // present after an orderly Close
	keyUntrusted  = 'u' // present until MarkTrusted is called for a new index
	keyRound      = 'r' // a verifyRound; release 0.6 keeps its own progress under 'v'
	keyVerified   = 'e' // the end of the last check of all packs, in seconds since 1970, 8 bytes
)

// Class is the reason why a block is stored.
type Class uint8

const (
	// Kept blocks belong to a pin, a file or an upload. They stay until Delete or Sweep.
	Kept Class = iota
	// Cached blocks were only read, as by the gateway. They are removed when space is needed.
	Cached
)

// location is the position of a block.
type location struct {
	pack    uint32
	offset  uint32 // of the data in the pack
	length  uint32 // of the data
	sum     uint32 // CRC32C of the data
	used    uint32 // the generation in which the block was last needed
	class   Class
	damaged bool // a read has failed since the block was stored
	leaf    bool // the stored bytes have no links as dag-pb; false: they have, or nobody has looked
	codec   uint64
}

var errMalformed = errors.New("malformed entry in the index of blocks")

const flagCached, flagDamaged, flagLeaf = 1, 2, 4

func (p location) encode() []byte {
	b := make([]byte, 0, 24)
	for _, v := range []uint32{p.pack, p.offset, p.length, p.sum, p.used} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	flags := byte(0)
	if p.class == Cached {
		flags |= flagCached
	}
	if p.damaged {
		flags |= flagDamaged
	}
	if p.leaf {
		flags |= flagLeaf
	}
	return binary.AppendUvarint(append(b, flags), p.codec)
}

func decodeLocation(b []byte) (p location, err error) {
	if len(b) < 22 {
		return p, errMalformed
	}
	for i, v := range []*uint32{&p.pack, &p.offset, &p.length, &p.sum, &p.used} {
		*v = binary.BigEndian.Uint32(b[4*i:])
	}
	if b[20]&flagCached != 0 {
		p.class = Cached
	}
	p.damaged = b[20]&flagDamaged != 0
	p.leaf = b[20]&flagLeaf != 0
	codec, n := binary.Uvarint(b[21:])
	if n <= 0 {
		return p, errMalformed
	}
	p.codec = codec
	return p, nil
}

// end returns the offset after the data.
func (p location) end() int64 { return int64(p.offset) + int64(p.length) }

// sameCopy reports whether both locations are the same stored copy.
func (p location) sameCopy(q location) bool { return p.pack == q.pack && p.offset == q.offset }

// packedSize estimates the bytes that a block takes in its pack.
func packedSize(hash multihash.Multihash, length uint32) int64 {
	return int64(length) + int64(len(hash)) + 6
}

// packRecord is the index's record of a pack.
type packRecord struct {
	end    int64 // the blocks before this offset are in the index
	live   int64 // packed size of the blocks whose current copy is in the pack
	synced int64 // the length known to have been synced
}

func (a packRecord) encode() []byte {
	b := make([]byte, 0, 24)
	for _, v := range []int64{a.end, a.live, a.synced} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func decodePackRecord(b []byte) (a packRecord, err error) {
	if len(b) != 24 {
		return a, errMalformed
	}
	for i, v := range []*int64{&a.end, &a.live, &a.synced} {
		*v = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return a, nil
}

func blockKey(hash multihash.Multihash) []byte { return append([]byte{keyBlock}, hash...) }

func badKey(hash multihash.Multihash) []byte { return append([]byte{keyBad}, hash...) }

func packKey(number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{keyPack}, number)
}
