package api

// ListSelection chooses the pins of a published list, as in a [MoveRequest] for an export. An empty
// one keeps the selection of an existing list.
type ListSelection struct {
	Name  string `json:"name,omitempty"`  // pins whose name has this prefix
	Label string `json:"label,omitempty"` // a published name, or KEY=VALUE in the metadata
	// Account is the name or ID of the account whose pins are listed. The default is the caller's.
	Account string `json:"account,omitempty"`
}

// ListRequest is the body of POST /lists/NAME.
type ListRequest struct {
	ListSelection
	// Force replaces other content or another selection, and brings back a name that is down.
	Force bool `json:"force,omitempty"`
}

// PublishedList is a published name whose current version lists pins, for mirrors.
type PublishedList struct {
	Label     string        `json:"label"`
	IPNS      string        `json:"ipns"` // mirrors follow /ipns/IPNS
	Cid       string        `json:"cid"`  // of the current version
	Selection ListSelection `json:"selection"`
	Pins      int           `json:"pins"`
	Bytes     uint64        `json:"bytes"`             // the sum of the known sizes
	Problem   string        `json:"problem,omitempty"` // why the list is not current
	// LeftOut counts the pins and names that the list lacks because they belong to other accounts. It
	// is always 0 for a tenant.
	LeftOut int `json:"left_out,omitempty"`
}
