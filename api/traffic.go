package api

import "time"

// TrafficVitals are a peer's limits on its traffic to outsiders. All sizes are in bytes.
type TrafficVitals struct {
	Rate uint64 `json:"rate,omitempty"` // a second; 0: no limit
	// Allowance is nil without the setting traffic.monthly.
	Allowance *Allowance `json:"allowance,omitempty"`
	Sent      uint64     `json:"sent"` // since the peer's start
}

// Allowance is the traffic that a peer may still send. It refills evenly.
type Allowance struct {
	Monthly  uint64 `json:"monthly"`  // the refill in 30 days
	Capacity uint64 `json:"capacity"` // the most that it holds
	Left     uint64 `json:"left"`
	State    string `json:"state"` // one of the constants below
}

// States of an Allowance.
const (
	AllowanceOK       = "ok"
	AllowanceLow      = "low"       // all requests are still served
	AllowanceKeysOnly = "keys_only" // requests without a key are refused
	AllowanceSpent    = "spent"     // all requests are refused
)

// Traffic is the traffic of all members to outsiders.
type Traffic struct {
	Peers []PeerTraffic `json:"peers"` // sorted by name
}

// PeerTraffic is the traffic of one member.
type PeerTraffic struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Error string `json:"error,omitempty"` // why the other fields are unknown
	// Limits is nil if the peer has no limit. It then counts nothing.
	Limits *TrafficVitals `json:"limits,omitempty"`
	// Since is the start of the time that the lists cover, at most two days ago.
	Since time.Time `json:"since,omitzero"`
	// Keys has all gateway keys with traffic. Its entry without a name has all other traffic.
	Keys    []TrafficUser `json:"keys,omitempty"`
	Clients []TrafficUser `json:"clients,omitempty"` // the ten largest addresses and nodes
	Roots   []TrafficUser `json:"roots,omitempty"`   // the ten largest CIDs, names and buckets
}

// TrafficUser is a key, a client or a root with its traffic. Lists have the largest first.
type TrafficUser struct {
	Name  string `json:"name"`
	Bytes uint64 `json:"bytes"`
}
