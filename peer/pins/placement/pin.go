package placement

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
)

// Pin is what placement knows about a pin that is not on every peer.
type Pin struct {
	// Key gives the pin its own order of the members. Pins that share blocks have the same key.
	Key      string
	Size     uint64 // bytes; 0: unknown
	Min, Max int    // bounds of the number of copies
	Holders  []peer.ID
	Chosen   []peer.ID // holders that a user has asked for
	// ZonesFirst is set if only some owners want the Chosen holders. Zones then come first.
	ZonesFirst bool
	Failing    []peer.ID // holders that cannot get the pin, for example because it does not fit
	// MissingBytes has the pin's bytes that each member is missing. For others, Size counts.
	MissingBytes map[peer.ID]uint64
	// SiblingStep is the latest step of a pin with the same Key. This pin follows it if possible.
	SiblingStep Step
	// Write is set while a request changes the pin.
	Write *Write
}

// Write describes a request that changes a pin. It cannot wait for absent members, so they stay
// listed, and others join them.
type Write struct {
	Need   int       // holders that must be connected
	Prefer []peer.ID // members that have some of the blocks
	// Receiver is the member that has received all blocks. It saves a transfer, so it becomes a holder
	// unless it is fuller than the others.
	Receiver peer.ID
}

// PinOf describes an entry of the pinset.
func PinOf(e pinset.Entry) Pin {
	return Pin{
		Key: cmp.Or(e.Family, e.Cid.KeyString()), Size: e.Bytes,
		Min: e.Pin.ReplicationFactorMin, Max: e.Pin.ReplicationFactorMax,
		Holders: e.Pin.Allocations, Chosen: e.Pin.UserAllocations,
		ZonesFirst: slices.ContainsFunc(e.Claims, func(c pinset.Claim) bool {
			return len(c.Pin.UserAllocations) < len(e.Pin.UserAllocations)
		}),
	}
}

// SpaceNeeded returns the free space that the pin needs on a member that does not hold it.
func (p Pin) SpaceNeeded(id peer.ID) uint64 {
	if missing, known := p.MissingBytes[id]; known {
		return missing
	}
	return p.Size
}

// SharesBlocks reports whether a member has most of the pin's blocks, or is getting a pin of its
// family.
func (p Pin) SharesBlocks(id peer.ID) bool {
	return p.SpaceNeeded(id) < p.Size/2 || slices.Contains(p.SiblingStep.Add, id)
}

// requiredHolders returns the chosen holders that come before zones.
func (p Pin) requiredHolders() []peer.ID {
	if p.ZonesFirst {
		return nil
	}
	return p.Chosen
}

// Step is a change of a pin's holders. The zero value changes nothing.
type Step struct {
	Add    []peer.ID // new holders, which get the pin first
	Drop   []peer.ID // old holders, which may drop the pin afterwards
	Reason Reason
}

// Reason is the purpose of a step.
type Reason int

// The reasons, the most urgent first.
const (
	Nothing Reason = iota
	Repair         // the pin has too few copies
	Drain          // a holder is leaving
	Trim           // the pin has too many holders
	Zones          // holders share a zone, or are not the chosen ones
	Balance        // a holder is fuller than another member
)

// Needed reports whether a step is a repair, drain or trim, and not just an optimization.
func (r Reason) Needed() bool { return r != Nothing && r < Zones }

// ApplyAdds returns the holders after the additions of a step.
func (s Step) ApplyAdds(holders []peer.ID) []peer.ID { return slices.Concat(holders, s.Add) }

// Apply returns the holders after a step. It never returns nil.
func (s Step) Apply(holders []peer.ID) []peer.ID {
	rest := make([]peer.ID, 0, len(holders)+len(s.Add))
	for _, id := range s.ApplyAdds(holders) {
		if !slices.Contains(s.Drop, id) && !slices.Contains(rest, id) {
			rest = append(rest, id)
		}
	}
	return rest
}
