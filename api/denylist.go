package api

import "time"

// DenyRule blocks public access to content.
type DenyRule struct {
	Rule string `json:"rule"` // /ipfs/CID[/PATH], /ipns/NAME[/PATH] or //HASH
	// 410, or 451 for legal reasons; 0: the status in each peer's settings.
	Status int       `json:"status,omitempty"`
	Reason string    `json:"reason,omitempty"` // for the operators, not the public
	By     string    `json:"by"`               // owner of the credential that created it
	At     time.Time `json:"at"`
}

// DenyRequest is the body of POST /deny, and the response of GET /deny/rule.
type DenyRequest struct {
	Rule   string `json:"rule"`
	Status int    `json:"status,omitempty"`
	Reason string `json:"reason,omitempty"`
}
