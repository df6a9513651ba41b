package backup

import clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

// Pin is a pin with its owners.
type Pin struct {
	clusterapi.Pin
	// Claims has the claim of each owner. Files of releases before 0.3 and stock exports have none.
	Claims []Claim `json:"claims,omitempty"`
	// Charges lists the accounts whose quotas include the pin.
	Charges []Charge `json:"counted,omitempty"`
	// Bytes and Family serve for choosing holders, see pinset.Layout.
	Bytes  uint64 `json:"bytes,omitempty"`
	Family []byte `json:"family,omitempty"`
}

// Claim is one owner's claim on a pin. Owner is empty for the cluster's own claim.
type Claim struct {
	Owner   string          `json:"owner,omitempty"`
	Account string          `json:"account,omitempty"`
	Pin     *clusterapi.Pin `json:"pin,omitempty"` // with the options of the claim; nil: the pin's
	// Copies is 1 if the claim follows the default number of copies, and 2 if it has its own.
	Copies byte `json:"copies,omitempty"`
}

// Charge is an account whose quota includes a pin.
type Charge struct {
	Account string `json:"account"`
	Bytes   uint64 `json:"bytes"`
}
