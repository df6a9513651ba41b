package policy

import (
	"bytes"
	"strings"

	"github.com/multiformats/go-multihash"
)

// sumBytes is the length of a SHA-256 multihash.
const sumBytes = 34

// plainCID returns the multihash of a rule that is only /ipfs/CID, for the usual CIDs: SHA-256, in
// base32 or as version 0. It allocates nothing, because lists have millions of them.
func plainCID(line []byte) (sum [sumBytes]byte, ok bool) {
	text, ok := bytes.CutPrefix(line, []byte("/ipfs/"))
	switch {
	case !ok:
		return sum, false
	case len(text) == 59 && text[0] == 'b':
		var raw [2 + sumBytes]byte
		if !decodeBase32(raw[:], text[1:]) || raw[0] != 1 || raw[1] >= 0x80 {
			return sum, false
		}
		sum = [sumBytes]byte(raw[2:])
	case len(text) == 46 && text[0] == 'Q':
		if !decodeBase58(&sum, text) {
			return sum, false
		}
	default:
		return sum, false
	}
	return sum, isSHA256(sum)
}

func isSHA256(sum [sumBytes]byte) bool {
	return sum[0] == multihash.SHA2_256 && sum[1] == sumBytes-2
}

// decodeBase32 fills raw from unpadded lower-case text.
func decodeBase32(raw, text []byte) bool {
	bits := uint32(0)
	held := 0
	n := 0
	for _, c := range text {
		switch {
		case c >= 'a' && c <= 'z':
			bits = bits<<5 | uint32(c-'a')
		case c >= '2' && c <= '7':
			bits = bits<<5 | uint32(c-'2'+26)
		default:
			return false
		}
		held += 5
		if held >= 8 {
			held -= 8
			raw[n] = byte(bits >> held)
			n++
		}
	}
	return n == len(raw) && bits&(1<<held-1) == 0
}

// decodeBase58 fills sum from a text in Bitcoin's alphabet.
func decodeBase58(sum *[sumBytes]byte, text []byte) bool {
	const alphabet = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
	var words [9]uint32 // the number, least significant word first
	for _, c := range text {
		digit := strings.IndexByte(alphabet, c)
		if digit < 0 {
			return false
		}
		rest := uint64(digit)
		for i, word := range words {
			rest += uint64(word) * 58
			words[i] = uint32(rest)
			rest >>= 32
		}
	}
	for i := range sum {
		at := sumBytes - 1 - i
		sum[i] = byte(words[at/4] >> (at % 4 * 8))
	}
	return words[8]>>16 == 0
}
