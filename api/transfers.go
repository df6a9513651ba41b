package api

// Transfers is the progress of the leader's transfers of pins between members.
type Transfers struct {
	// Reason is the purpose of the running transfers, one of the constants below; empty: none run.
	Reason string `json:"reason,omitempty"`
	Pins   int    `json:"pins"`  // that are left
	Bytes  uint64 `json:"bytes"` // that are left to copy
	Copied uint64 `json:"copied"`
	Rate   uint64 `json:"rate"` // bytes per second, since the work began
	// SecondsLeft is the remaining time at Rate; 0: unknown.
	SecondsLeft int64 `json:"seconds_left,omitempty"`

	Drains []Drain `json:"drains,omitempty"`
	// Unplaced pins have fewer holders than their minimum, and no other member can take them.
	Unplaced int `json:"unplaced,omitempty"`
	// Crowded pins have several holders in one zone, and members of other zones are full.
	Crowded int `json:"crowded,omitempty"`
}

// Reasons for transfers.
const (
	ForCopies  = "copies"  // pins have too few copies, or their number has changed
	ForDrain   = "drain"   // a member is leaving
	ForZones   = "zones"   // holders share a zone, or are not the chosen ones
	ForBalance = "balance" // some disks are fuller than others
)

// Drain is the progress of a member that gives its pins to others.
type Drain struct {
	Peer string `json:"peer"` // its ID
	// Done reports that no pin lists the member any more. It keeps the pins that are on every peer.
	Done  bool   `json:"done"`
	Pins  int    `json:"pins"` // that still list it
	Bytes uint64 `json:"bytes"`
	// NoRoom counts the remaining pins that fit on no other reachable member. NoPeer counts those that
	// need more copies than there are other members.
	NoRoom int `json:"no_room,omitempty"`
	NoPeer int `json:"no_peer,omitempty"`
}
