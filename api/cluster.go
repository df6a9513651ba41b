// Package api has the JSON types of a peer's REST API. Its handlers, the Go client, and members
// that query each other share them. Types of IPFS Cluster are in its own package of this name, so
// files import this one as wire.
//
// The names, order and omission of fields are a promise to clients of earlier releases.
package api

// Consensus is the response to GET /health/consensus. Times are in milliseconds.
type Consensus struct {
	ID            string `json:"id"`
	Leader        string `json:"leader"` // its ID; empty while there is none
	State         string `json:"state"`
	Voter         bool   `json:"voter"` // false for a new member that has not caught up yet
	Term          uint64 `json:"term"`
	Applied       uint64 `json:"applied"`
	LastIndex     uint64 `json:"last_index"`
	LastContactMs int64  `json:"last_contact_ms"` // since the leader's last message; negative: never
	// Waiting lists, on the leader, the new members that have caught up but have no vote, with the
	// reasons.
	Waiting map[string]string `json:"waiting,omitempty"`
	// Caution says why it is unsafe to replace another disk now; empty: it is safe.
	Caution string `json:"caution,omitempty"`
}

// Health is the response of a ready peer to GET /health if there is a caution and the client
// accepts a body. Otherwise the response is empty.
type Health struct {
	Caution string `json:"caution"` // as in Consensus
}

// PeerRequest is the body of POST /peers, which readmits a removed peer.
type PeerRequest struct {
	PeerID string `json:"peer_id"`
}

// Restored is the response to POST /restore.
type Restored struct {
	Values  int `json:"values"`  // committed
	Pins    int `json:"pins"`    // committed
	Removed int `json:"removed"` // pins that were not in the backup
}

// NewSecret is the request and the response of POST /secret. The request may omit all fields.
type NewSecret struct {
	// Secret is the new secret of the cluster, 64 hexadecimal digits. In the request, an empty one
	// means a random one.
	Secret string `json:"secret,omitempty"`
	// Late names the members that get the secret when they come back. Only the response has it.
	Late []string `json:"late,omitempty"`
}
