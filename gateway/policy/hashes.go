package policy

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/cachetag"
)

// digest is the SHA-256 of a rule's target.
type digest [sha256.Size]byte

// hashes are sorted digests.
type hashes []digest

func compare(a, b digest) int { return bytes.Compare(a[:], b[:]) }

func (h *hashes) sort() {
	slices.SortFunc(*h, compare)
	*h = slices.Clip(slices.Compact(*h))
}

func (h hashes) has(d digest) bool {
	_, found := slices.BinarySearchFunc(h, d, compare)
	return found
}

// digestsOf returns the two double hashes of a path below a CID, or below a domain if c is
// undefined.
func digestsOf(c cid.Cid, domain, subpath string) []digest {
	older, newer := cachetag.DoubleHashes(c, domain, subpath)
	return []digest{older, newer}
}
