package api

import "time"

// Types of events.
const (
	EventStart    = "start"    // the first event of a stream, with its position
	EventPinned   = "pinned"   // the pinset has a new or changed pin
	EventUnpinned = "unpinned" // a pin was removed from the pinset
	// The status of a pin on one peer has changed: it has the blocks, or an attempt has failed.
	EventStatus     = "status"
	EventMembership = "membership" // a peer was added or removed, or is the new leader
)

// Values of Event.Status for a peer's membership.
const (
	MemberAdded   = "added"
	MemberRemoved = "removed"
	MemberLeads   = "leader"
)

// Event is one event of GET /events. Fields that its type does not use are empty.
type Event struct {
	// The position after the event, the same on every peer. Only pinset changes and the start event
	// have one.
	ID    string `json:"id,omitempty"`
	Index uint64 `json:"index,omitempty"` // of the log entry
	Type  string `json:"type"`
	Cid   string `json:"cid,omitempty"`
	Name  string `json:"name,omitempty"` // of the pin, or of the peer whose membership changed
	Peer  string `json:"peer,omitempty"` // the cluster peer's ID
	// The status of the pin on that peer, as in GET /pins, or of the peer's membership.
	Status string `json:"status,omitempty"`
	Error  string `json:"error,omitempty"`
	// The account that changed the pinset: "token ID" or "user NAME", or "cluster" if the cluster
	// itself reassigned the pin to other holders; empty: unknown.
	By string `json:"by,omitempty"`
	// The time on the leader's clock or, for a status event, on that peer's clock.
	At time.Time `json:"at"`
}

// Outage is the time during which a peer, or the leader, was down.
type Outage struct {
	Peer string    `json:"peer"` // the cluster peer's ID; empty: the cluster had no leader
	From time.Time `json:"from"`
	To   time.Time `json:"to,omitzero"` // zero: ongoing
}
