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
	keyCold       = 'o' // then the pack's number, 4 bytes: a coldRecord
	keyCopy       = 's' // then the multihash of a cold block: the location of its copy in the cache
	keySampled    = 'k' // the number of the cold pack that was verified last, 4 bytes
	keySchedule   = 'q' // a SweepSchedule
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
	links   bool // see mayHaveLinks; only the lists of uploaded packs store it
	found   bool // the last call of SweepFound has found it to be garbage
	codec   uint64
}

var errMalformed = errors.New("malformed entry in the index of blocks")

const flagCached, flagDamaged, flagLeaf, flagFound = 1, 2, 4, 8

func (l location) encode() []byte {
	b := make([]byte, 0, 24)
	for _, v := range []uint32{l.pack, l.offset, l.length, l.sum, l.used} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	flags := byte(0)
	if l.class == Cached {
		flags |= flagCached
	}
	if l.damaged {
		flags |= flagDamaged
	}
	if l.leaf {
		flags |= flagLeaf
	}
	if l.found {
		flags |= flagFound
	}
	return binary.AppendUvarint(append(b, flags), l.codec)
}

func decodeLocation(b []byte) (l location, err error) {
	if len(b) < 22 {
		return l, errMalformed
	}
	for i, v := range []*uint32{&l.pack, &l.offset, &l.length, &l.sum, &l.used} {
		*v = binary.BigEndian.Uint32(b[4*i:])
	}
	if b[20]&flagCached != 0 {
		l.class = Cached
	}
	l.damaged = b[20]&flagDamaged != 0
	l.leaf = b[20]&flagLeaf != 0
	l.found = b[20]&flagFound != 0
	codec, n := binary.Uvarint(b[21:])
	if n <= 0 {
		return l, errMalformed
	}
	l.codec = codec
	return l, nil
}

// end returns the offset after the data.
func (l location) end() int64 { return int64(l.offset) + int64(l.length) }

// sameCopy reports whether both locations are the same stored copy.
func (l location) sameCopy(q location) bool { return l.pack == q.pack && l.offset == q.offset }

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

func (r packRecord) encode() []byte {
	b := make([]byte, 0, 24)
	for _, v := range []int64{r.end, r.live, r.synced} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func decodePackRecord(b []byte) (r packRecord, err error) {
	if len(b) != 24 {
		return r, errMalformed
	}
	for i, v := range []*int64{&r.end, &r.live, &r.synced} {
		*v = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return r, nil
}

func blockKey(hash multihash.Multihash) []byte { return append([]byte{keyBlock}, hash...) }

func badKey(hash multihash.Multihash) []byte { return append([]byte{keyBad}, hash...) }

func packKey(number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{keyPack}, number)
}
