package placement

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Candidate is a connected member. Without a share it keeps its pins, but gets no new ones.
type Candidate struct {
	ID    peer.ID
	Group string  // its tags. The holders of a pin should differ in them
	Share float64 // its weight among the candidates, see [Share]
}

// longQueue is the number of waiting pins that halves a member's share. It is more than a brief
// burst leaves, because members learn each other's queues only periodically.
const longQueue = 1000

// Share is the weight of a member with the given free bytes and queue length.
func Share(room uint64, queue int) float64 { return float64(room) / (1 + float64(queue)/longQueue) }

// Equal makes candidates of equal weight.
func Equal(ids []peer.ID) []Candidate {
	all := make([]Candidate, len(ids))
	for i, id := range ids {
		all[i] = Candidate{ID: id, Share: 1}
	}
	return all
}

// Rank orders the candidates with a share for a pin. Candidates of different groups come first.
// Each candidate ranks first for a fraction of all keys proportional to its share. A burst of pins
// thus spreads over the members, although they learn each other's room only periodically.
func Rank(key string, all []Candidate) []peer.ID {
	scores := make(map[peer.ID]float64, len(all))
	groups := make(map[string][]peer.ID)
	for _, c := range all {
		if c.Share == 0 {
			continue
		}
		// Weighted rendezvous hashing: draw is in (0, 1) and depends on the key and the candidate.
		sum := sha256.Sum256([]byte(key + string(c.ID)))
		draw := (float64(binary.BigEndian.Uint64(sum[:])>>11) + 0.5) / (1 << 53)
		scores[c.ID] = -c.Share / math.Log(draw)
		groups[c.Group] = append(groups[c.Group], c.ID)
	}
	better := func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b))
	}
	for _, ids := range groups {
		slices.SortFunc(ids, better)
	}
	turns := slices.SortedFunc(maps.Values(groups),
		func(a, b []peer.ID) int { return better(a[0], b[0]) })
	order := make([]peer.ID, 0, len(all))
	for round := 0; len(order) < len(scores); round++ {
		for _, ids := range turns {
			if round < len(ids) {
				order = append(order, ids[round])
			}
		}
	}
	return order
}

// Choose returns the holders of a pin. The current holders stay while enough of them are connected,
// even full ones. Otherwise the preferred members join the connected ones first, in their order.
func Choose(key string, o api.PinOptions, holders, preferred []peer.ID,
	all []Candidate) ([]peer.ID, error) {
	low, high := o.ReplicationFactorMin, o.ReplicationFactorMax
	kept := connectedOf(holders, all)
	switch {
	case len(kept) > high:
		return kept[:high], nil
	case len(kept) >= low:
		return holders, nil
	}
	order := Rank(key, all)
	for _, id := range slices.Concat(preferred, order) {
		if len(kept) < high && slices.Contains(order, id) && !slices.Contains(kept, id) {
			kept = append(kept, id)
		}
	}
	if len(kept) < low {
		return nil, errTooFew(low, len(kept))
	}
	return kept, nil
}

func isCandidate(id peer.ID, all []Candidate) bool {
	return slices.ContainsFunc(all, func(c Candidate) bool { return c.ID == id })
}

func connectedOf(holders []peer.ID, all []Candidate) []peer.ID {
	absent := func(id peer.ID) bool { return !isCandidate(id, all) }
	return slices.DeleteFunc(slices.Clone(holders), absent)
}

func errTooFew(need, have int) error {
	return fmt.Errorf("%d peers must hold it, but only %d are connected and have room", need, have)
}
