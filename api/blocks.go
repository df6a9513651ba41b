package api

// FormatChanges is the value of the parameter format of POST /add for a CAR file that leaves out
// blocks of the pin in the parameter base.
const FormatChanges = "car-changes"

// NameBlocks lists blocks of a name's version. An upload with that base can leave them out.
type NameBlocks struct {
	Base string `json:"base,omitempty"` // the CID of the version; empty: there are no blocks
	// Blocks are CIDs, in any order. The list of a large version is incomplete.
	Blocks []string `json:"blocks"`
	// Links takes the place of Blocks if the request has positions. It has the CIDs that the block at
	// each position links to. If they are many, it ends early, and the client asks for the rest.
	Links [][]string `json:"links,omitempty"`
}

// RootPosition is the position of a version's root block. A dot and the index of a link lead to the
// block below, so "0.3.1" is the second link of the root's fourth link.
const RootPosition = "0"
