package placement

import (
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Extend is Choose for a change that needs fewer connected holders than the pin's minimum, because
// that is another claim's. Absent holders stay, and others join until need holders are connected.
// If the connected members are too few for the minimum, absent members make up the rest.
func Extend(pin api.Pin, need int, preferred []peer.ID, all []Candidate,
	members []peer.ID) ([]peer.ID, error) {
	connected := connectedOf(pin.Allocations, all)
	if len(connected) > pin.ReplicationFactorMax {
		return connected[:pin.ReplicationFactorMax], nil
	}
	holders := slices.Clone(pin.Allocations)
	missing := need - len(connected)
	if len(holders) < pin.ReplicationFactorMin {
		missing = max(missing, pin.ReplicationFactorMax-len(holders))
	}
	order := Rank(pin.Cid.KeyString(), all)
	for _, id := range slices.Concat(preferred, order) {
		if missing > 0 && slices.Contains(order, id) && !slices.Contains(holders, id) {
			holders = append(holders, id)
			connected = append(connected, id)
			missing--
		}
	}
	if len(connected) < need {
		return nil, errTooFew(need, len(connected))
	}
	for _, id := range members {
		if len(holders) < pin.ReplicationFactorMin && !isCandidate(id, all) &&
			!slices.Contains(holders, id) {
			holders = append(holders, id)
		}
	}
	return holders, nil
}
