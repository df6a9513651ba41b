package blockhash

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

const (
	// Lanes is the number of blocks that are hashed at once. Callers should collect so many.
	Lanes = 16
	// MinBytes is the size of the smallest block that is worth waiting for others.
	MinBytes = 16 << 10
)

// Digest is a SHA-256 hash.
type Digest = [sha256.Size]byte

// UsesLanes reports whether this processor hashes many blocks faster than it does one by one.
func UsesLanes() bool { return minLanes() > 0 }

// Sums returns the SHA-256 of each message.
func Sums(messages [][]byte) []Digest { return sums(messages, minLanes()) }

// sums uses the vector code for messages that fill at least so many lanes, unless that is 0.
func sums(messages [][]byte, least int) []Digest {
	digests, order := make([]Digest, len(messages)), make([]int, len(messages))
	for i := range order {
		order[i] = i
	}
	// All lanes take as long as the longest message, so those of similar length go together.
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Compare(len(messages[b]), len(messages[a]))
	})
	for len(order) > 0 {
		next, bytes := order[:min(Lanes, len(order))], 0
		var together [Lanes][]byte
		for lane, i := range next {
			together[lane] = messages[i]
			bytes += len(messages[i])
		}
		if least == 0 || bytes < least*max(len(together[0]), sha256.BlockSize) {
			digests[next[0]] = sha256.Sum256(together[0])
			order = order[1:]
			continue
		}
		results := sumLanes(together[:len(next)])
		for lane, i := range next {
			digests[i] = results[lane]
		}
		order = order[len(next):]
	}
	return digests
}

// Multihash returns a digest in the form that a CID has.
func Multihash(d Digest) multihash.Multihash {
	return append([]byte{multihash.SHA2_256, sha256.Size}, d[:]...)
}

// Block is data with the CID that it should have.
type Block struct {
	Cid  cid.Cid
	Data []byte
}

// matches checks one block, with any hash function.
func (b Block) matches() bool {
	sum, err := b.Cid.Prefix().Sum(b.Data)
	return err == nil && sum.Equals(b.Cid)
}

// fitsLane reports whether the CID ends in a whole SHA-256 digest.
func (b Block) fitsLane() bool {
	p := b.Cid.Prefix()
	return p.MhType == multihash.SHA2_256 && p.MhLength == sha256.Size
}

// MatchAll reports for each block whether its data hashes to its CID. It does not if the hash
// function is unknown.
func MatchAll(blocks []Block) []bool {
	matches, messages := make([]bool, len(blocks)), make([][]byte, 0, len(blocks))
	for _, b := range blocks {
		if b.fitsLane() {
			messages = append(messages, b.Data)
		}
	}
	digests := Sums(messages)
	for i, b := range blocks {
		if !b.fitsLane() {
			matches[i] = b.matches()
			continue
		}
		matches[i] = strings.HasSuffix(b.Cid.KeyString(), string(digests[0][:]))
		digests = digests[1:]
	}
	return matches
}
