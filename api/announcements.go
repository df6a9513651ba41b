package api

import "time"

// Announcement says when a member last announced a pin's root to the public network.
type Announcement struct {
	Peer     string    `json:"peer"`
	PeerName string    `json:"peer_name"`
	At       time.Time `json:"at,omitzero"`     // zero: assigned to the member, but not done yet
	Until    time.Time `json:"until,omitzero"`  // when the record expires
	Error    string    `json:"error,omitempty"` // the member did not respond
}

// The steps by which an outside node finds content, in order.
const (
	StepNetwork   = "network"   // public nodes respond
	StepName      = "name"      // the name resolves
	StepAnnounced = "announced" // a member is a provider
	StepAddress   = "address"   // it has a reachable address
	StepRelay     = "relay"     // not only through a relay
	StepPort      = "port"      // it accepts a connection
	StepBlock     = "block"     // it sends the root
	StepPath      = "path"      // the content has the path, and it sends those blocks too
)

// Check is the result of a search for content by a node outside the cluster.
type Check struct {
	Cid   string      `json:"cid,omitempty"`
	Found bool        `json:"found"` // a member has sent the root, and the blocks of the path
	Steps []CheckStep `json:"steps"`
}

// CheckStep is a step of a Check. Only the last step reached is listed for each provider.
type CheckStep struct {
	Step string `json:"step"`
	Node string `json:"node,omitempty"` // the provider
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}
