package placement

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Rank returns peers in the order of a key. Each peer is first for an equal share of all keys, and
// all members compute the same order.
func Rank(key string, ids []peer.ID) []peer.ID {
	return slices.SortedFunc(slices.Values(ids),
		func(a, b peer.ID) int { return byScore(key, a, b, 1, 1) })
}

// byScore compares two peers for a key, the better first. Each peer wins for a share of all keys in
// proportion to its weight. A burst of pins thus spreads over the members, although they learn each
// other's free space only periodically.
func byScore(key string, a, b peer.ID, weightA, weightB float64) int {
	return cmp.Or(cmp.Compare(score(key, b, weightB), score(key, a, weightA)), cmp.Compare(a, b))
}

// score implements weighted rendezvous hashing.
func score(key string, id peer.ID, weight float64) float64 {
	sum := sha256.Sum256([]byte(key + string(id)))
	draw := (float64(binary.BigEndian.Uint64(sum[:])>>11) + 0.5) / (1 << 53) // in (0, 1)
	return -weight / math.Log(draw)
}
