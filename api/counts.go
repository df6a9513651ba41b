package api

import "time"

// PinCounts counts pins by their progress on all holders.
type PinCounts struct {
	Total      int `json:"total"`
	Held       int `json:"held"`        // complete on all reachable holders, at least one
	InProgress int `json:"in_progress"` // a holder has yet to fetch it
	Failing    int `json:"failing"`     // a holder could not fetch it
	// Unreachable counts pins whose holders are all down.
	Unreachable int `json:"unreachable"`
	// Fewer counts held pins with some holders down.
	Fewer int `json:"fewer"`
	// AsOf is the time of the counts if they are not current. That happens while a peer compares its
	// content with the pinset, or is far behind with it.
	AsOf time.Time `json:"as_of,omitzero"`
}

// PeerCounts counts the pins of the cluster by their relation to one member.
type PeerCounts struct {
	ByStatus map[string]int `json:"by_status"`
	// Assigned counts the pins that list the member as a holder. Pins on every peer list none.
	Assigned int `json:"assigned"`
	// Last counts the pins with no reachable copy elsewhere. A member that is down may have none
	// either.
	Last int `json:"last"`
}

// Margin says how many more peers may be lost right now, whichever they are.
type Margin struct {
	Peers int `json:"peers"` // the smaller one of the other two; 0 if a peer is essential
	// Voters is how many voters may be lost without losing the quorum.
	Voters int `json:"voters"`
	// Content is the fewest reachable copies of any pin, less one. A pin without a copy does not
	// count if the cluster has no record of its content, and all its holders are known to have lacked
	// it. A holder that is down is otherwise taken to have the last copy.
	Content int `json:"content"`
}

// Room is the space of the reachable members that take pins, divided by the number of copies.
type Room struct {
	Copies CopyRange `json:"copies"` // the cluster's default
	Free   uint64    `json:"free"`   // bytes of new content that fit
	Size   uint64    `json:"size"`   // bytes of content that would fit if all were empty
}
