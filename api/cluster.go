// Package api has the JSON types of a peer's REST API. Its handlers, the Go client, and members
// that query each other share them. IPFS Cluster's types are in a package of the same name, which
// this module imports as clusterapi.
//
// This package and client are the only public Go packages of the module. The names, order and
// omission of fields must stay compatible with the clients of all releases.
package api

// Consensus is the response to GET /health/consensus. Times are in milliseconds.
type Consensus struct {
	ID            string `json:"id"`
	Leader        string `json:"leader"` // its ID; empty while there is none
	State         string `json:"state"`
	Voter         bool   `json:"voter"` // false for a spare, and for a new member
	Term          uint64 `json:"term"`
	Applied       uint64 `json:"applied"`
	LastIndex     uint64 `json:"last_index"`
	LastContactMs int64  `json:"last_contact_ms"` // since the leader's last message; negative: never
	// Spare marks a member that has no vote by design: the cluster has enough voters, or it is an
	// edge. A member that is neither voter nor spare is new.
	Spare bool `json:"spare,omitempty"`
	// Waiting lists, on the leader, the new members that have caught up but have no vote, with the
	// reasons.
	Waiting map[string]string `json:"waiting,omitempty"`
	// Caution says why it is unsafe to replace another disk now; empty: it is safe.
	Caution string `json:"caution,omitempty"`
}

// Health is a ready peer's response to GET /health when there is a warning and the client accepts a
// body. Otherwise the response is empty.
type Health struct {
	Caution string `json:"caution"` // as in Consensus
}

// PeerRequest is the body of POST /peers, which readmits a removed peer.
type PeerRequest struct {
	PeerID string `json:"peer_id"`
}

// NewSecret is the request and the response of POST /secret. The request may omit all fields.
type NewSecret struct {
	// Secret is the new cluster secret, 64 hexadecimal digits. If the request leaves it empty, a
	// random one is generated.
	Secret string `json:"secret,omitempty"`
	// Late lists the members that will get the secret when they return. It is set only in responses.
	Late []string `json:"late,omitempty"`
}
