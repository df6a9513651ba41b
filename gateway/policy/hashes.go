package policy

import (
	"bytes"
	"crypto/sha256"
	"slices"

	"github.com/ipfs/go-cid"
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
// undefined. The older form hashes the CID in base32, the newer one its multihash in base58.
func digestsOf(c cid.Cid, domain, below string) []digest {
	older, newer := domain, "/ipns/"+domain
	if c.Defined() {
		older, newer = cid.NewCidV1(c.Type(), c.Hash()).String(), c.Hash().B58String()
	}
	if below != "" {
		newer += "/" + below
	}
	return []digest{sha256.Sum256([]byte(older + "/" + below)), sha256.Sum256([]byte(newer))}
}
