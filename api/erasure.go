package api

import "time"

// Erasure is the response to POST /ipfs/erase.
type Erasure struct {
	Peers []PeerErasure `json:"peers"` // sorted by name
	// BackupsUntil is about when the present snapshots expire, by the responding peer's settings, if
	// a later one is complete. It is zero if that peer makes no backups on a schedule.
	BackupsUntil time.Time `json:"backups_until,omitzero"`
}

// PeerErasure is the result of an erasure on one member.
type PeerErasure struct {
	Peer      string   `json:"peer"`
	Name      string   `json:"name"`
	Removed   []string `json:"removed,omitempty"` // the CIDs of the collected blocks
	Rewritten int      `json:"rewritten"`         // the number of rewritten packs
	// ColdUntil is about when the cold objects that are mostly waste will be deleted. The others
	// keep their removed blocks for longer. It is zero for a member without cold objects.
	ColdUntil time.Time `json:"cold_until,omitzero"`
	// Error says why the member's disk may still have unreferenced blocks.
	Error string `json:"error,omitempty"`
}
