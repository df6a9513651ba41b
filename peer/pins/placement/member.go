package placement

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Presence says whether a member replies.
type Presence int

// The kinds of presence, the best first.
const (
	Alive  Presence = iota
	Silent          // connected, but it has not replied for some seconds
	Away            // not connected, or it has stepped aside for a sick disk
	Lost            // away for so long that its copies no longer count
)

// Member is what placement knows about a member.
type Member struct {
	ID       peer.ID
	Zone     string // the member's tag "zone"
	Tags     string // all tags as text. Holders are spread over zones first, then over tags
	Presence Presence
	Edge     bool // the member never holds a pin
	Sick     bool // a disk of the member does not work, but may come back with its copies
	Draining bool // the member is transferring its pins to others

	// Size is the member's space for blocks in bytes; 0: unknown. Used is the part that pins and files
	// need, and FreeSpace the part that they may still take.
	Size, Used, FreeSpace uint64
	Reserved              uint64    // upper bound of the bytes that new pins will add to Used
	Queue                 int       // pins that wait to be fetched
	HasStuckPins          bool      // some of the member's pins do not fit on its disk
	ReportedAt            time.Time // when the member reported its disk figures
	// MeasuredAt is when the member measured its disk. Blocks freed since may still count as used.
	MeasuredAt time.Time
}

// Stores reports whether the member is meant to hold pins.
func (m Member) Stores() bool { return !m.Edge && !m.Draining && m.Presence != Lost }

// Connected reports whether a request can wait for the member.
func (m Member) Connected() bool { return m.Presence <= Silent }

// fill returns the used share of the member's space, after adding change bytes.
func (m Member) fill(change float64) float64 {
	if m.Size == 0 {
		return 0
	}
	return (float64(m.Used+m.Reserved) + change) / float64(m.Size)
}

// measurable reports whether the member takes part in balancing.
func (m Member) measurable() bool { return m.Stores() && m.Presence == Alive && m.Size > 0 }

// Fits reports whether the member has space for so many more bytes.
func (m Member) Fits(bytes uint64) bool {
	return m.FreeSpace > 0 && m.FreeSpace >= m.Reserved+bytes
}

// Cluster is what placement knows about the cluster.
type Cluster struct {
	Members []Member
	// NewIDs maps former members to the members that have their disks under a new identity.
	NewIDs map[peer.ID]peer.ID
	Goal   Goal
	// Tolerance is the largest difference between two members' fill that needs no balancing.
	Tolerance float64
	// IgnoreAbsent allows balancing among the live members while other members are down.
	IgnoreAbsent bool
}

// Goal says which steps Next may take. Each goal includes those before it.
type Goal int

// The goals of placement, the most urgent first.
const (
	// Copies gives a pin its number of copies, on members that store pins.
	Copies Goal = iota
	// Spread also separates holders in one zone, returns a pin to its chosen holders, and transfers
	// pins from members above the mean fill to members below it. No byte moves twice that way.
	Spread
	// Level also transfers pins between any members whose fill differs. Zones or chosen holders may
	// keep some members away from the mean.
	Level
)

// Tolerance is the usual value of [Cluster.Tolerance]. Measurements lag and pins share blocks, so
// closer levels would make pins travel back and forth.
const Tolerance = 0.04

// Member finds a member. A peer that is not a member is Lost.
func (c Cluster) Member(id peer.ID) (_ Member, found bool) {
	for _, m := range c.Members {
		if m.ID == id {
			return m, true
		}
	}
	return Member{ID: id, Presence: Lost}, false
}

// StoringMembers lists the members that hold the pins that are on every peer.
func (c Cluster) StoringMembers() (ids []peer.ID) {
	for _, m := range c.Members {
		if !m.Edge {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// meanFill returns the fill that all members would have if they were level.
func (c Cluster) meanFill() float64 {
	var used, size uint64
	for _, m := range c.Members {
		if m.measurable() {
			used += m.Used + m.Reserved
			size += m.Size
		}
	}
	return Member{Used: used, Size: size}.fill(0)
}

// IsCrowded reports whether a peer is no member, or is clearly fuller than the mean even without
// some bytes that it stores.
func (c Cluster) IsCrowded(id peer.ID, without uint64) bool {
	m, member := c.Member(id)
	return !member || m.fill(-float64(without)) > c.meanFill()+c.Tolerance/2
}

// Uneven reports whether the fill of two members differs by more than the tolerance.
func (c Cluster) Uneven() bool {
	lowest, highest := 1.0, 0.0
	for _, m := range c.Members {
		if m.measurable() {
			lowest = min(lowest, m.fill(0))
			highest = max(highest, m.fill(0))
		}
	}
	return highest-lowest > c.Tolerance
}

// MeasuredSince reports whether the figures of all members that take part in balancing include the
// changes before a time.
func (c Cluster) MeasuredSince(t time.Time) bool {
	for _, m := range c.Members {
		if m.measurable() && m.MeasuredAt.Before(t) {
			return false
		}
	}
	return true
}

// CanRebalance reports whether all members that store pins reply. Otherwise only needed steps are
// taken, because a restart must not set pins in motion.
func (c Cluster) CanRebalance() bool {
	for _, m := range c.Members {
		if m.Stores() && !m.measurable() && !c.IgnoreAbsent {
			return false
		}
	}
	return true
}
