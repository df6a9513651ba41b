package backup

import "github.com/libp2p/go-libp2p/core/peer"

// maxSummaryHolders bounds the size of Holders, and thus the work of matching them with new
// members.
const maxSummaryHolders = 128

// Holders describes the peers that the pins of a backup name, up to maxSummaryHolders of them.
type Holders map[peer.ID]*Holder

// Holder sums up the pins of one peer.
type Holder struct {
	// Bytes is the sum of the pins' sizes, which counts shared blocks repeatedly. Largest is the size
	// of the largest one.
	Bytes, Largest uint64
	// Used is the peer's measured use, or 0 if the backup does not record it.
	Used uint64
	// Common counts the pins that the peer has in common with each holder.
	Common map[peer.ID]int
}

// Add counts a pin.
func (all Holders) Add(p Pin) {
	ids := p.Allocations[:min(maxSummaryHolders, len(p.Allocations))]
	for _, id := range ids {
		if all[id] == nil && len(all) < maxSummaryHolders {
			all[id] = &Holder{Common: make(map[peer.ID]int)}
		}
	}
	for _, id := range ids {
		h := all[id]
		if h == nil {
			continue
		}
		h.Bytes += p.Bytes
		h.Largest = max(h.Largest, p.Bytes)
		for _, other := range ids {
			if all[other] != nil {
				h.Common[other]++
			}
		}
	}
}
