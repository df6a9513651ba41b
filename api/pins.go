package api

import clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

// AutoNameKey is the metadata key that marks a pin as named after its file. Its value repeats the
// name, so a rename by any client or release cancels the mark.
const AutoNameKey = "underlay-auto-name"

// HasAutoName reports whether a pin is marked as named after its file. Release 0.5 marked no pins.
func HasAutoName(pin clusterapi.Pin) bool {
	return pin.Name != "" && pin.Metadata[AutoNameKey] == pin.Name
}

// BulkResult is the response to one line of POST /pins.
type BulkResult struct {
	Line   int    `json:"line"` // from 1; empty lines count
	Cid    string `json:"cid,omitempty"`
	Status int    `json:"status"` // the status that a request for this change alone would get
	Error  string `json:"error,omitempty"`
}

// Claim is one owner's claim on a CID, in the response to GET /pins/{cid}/claims.
type Claim struct {
	Owner string `json:"owner"`
	clusterapi.PinOptions
	Created string `json:"created"`
}

// Added describes an added file or folder, or the root of a CAR file.
type Added struct {
	clusterapi.AddedOutput
	// Incomplete: blocks are missing from the CAR file. The pin waits until a peer finds them.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Progress is how much of a pin a peer has fetched so far.
type Progress struct {
	Nodes int    `json:"nodes"`
	Bytes uint64 `json:"bytes"`
}

// Move is a planned or completed transfer of a pin from one holder to another.
type Move struct {
	Cid   string `json:"cid"`
	Name  string `json:"name,omitempty"`
	From  string `json:"from"` // peer IDs
	To    string `json:"to"`
	Error string `json:"error,omitempty"` // why From still holds it; To may hold it too
}
