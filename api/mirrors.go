package api

import "time"

// MirrorRequest creates or changes a mirror. An empty field keeps its value, or gets the default.
type MirrorRequest struct {
	// Name has lower-case letters, digits, dots and hyphens. The default is derived from the source.
	Name string `json:"name,omitempty"`
	// Source is an IPNS name, a DNSLink, a CID, a path below one of these, or the URL of a list.
	Source string `json:"source,omitempty"`
	// Max limits the bytes of one copy, as in "200GB". The default is four fifths of [Room.Free].
	Max string `json:"max,omitempty"`
	// Part, such as "2/5", makes the mirror begin with that part of the source. The default is
	// "random".
	Part string `json:"part,omitempty"`
	// KeepFor is how long a piece stays after the source has dropped it. The default is "30d".
	KeepFor string `json:"keep_for,omitempty"`
	// Every is the pause between two refreshes, at least "10s". The default is "5m".
	Every string `json:"every,omitempty"`
	// Piece is the size above which content is split. The default is "1GiB". It cannot be changed.
	Piece string `json:"piece,omitempty"`
}

// The states of a mirror.
const (
	MirrorRefreshing = "refreshing" // it is reading the source or fetching pieces, or is about to
	MirrorComplete   = "complete"   // it holds the whole source, except for denied content
	MirrorFull       = "full"       // it holds as much of the source as its limit allows
	MirrorFailing    = "failing"    // the last refresh had a problem, and will be retried
	MirrorRemoving   = "removing"   // it is releasing its pieces
)

// Mirror is a copy of somebody else's content that follows its source within a limit.
type Mirror struct {
	Name    string `json:"name"`
	Account string `json:"account,omitempty"` // its ID; empty for the operator
	Source  string `json:"source"`            // a path, or a URL without its query

	Max     uint64        `json:"max"`
	Part    string        `json:"part,omitempty"` // empty: it begins at a random place
	KeepFor time.Duration `json:"keep_for"`
	Every   time.Duration `json:"every"`
	Piece   uint64        `json:"piece"`
	Created time.Time     `json:"created"`

	State string `json:"state"` // one of the Mirror constants
	// Problem stays until a refresh succeeds, so a mirror may have one while it is refreshing.
	Problem string `json:"problem,omitempty"`
	// Refreshed is the end of the last refresh without a problem.
	Refreshed time.Time `json:"refreshed,omitzero"`
	// Root is the CID that the source had when it was last read. It is empty for a URL.
	Root string `json:"root,omitempty"`
	// Notes say why the mirror leaves content out, and how to get it, one note on each line. They
	// do not affect State.
	Notes string `json:"notes,omitempty"`
	// Holes is nil if the last refresh got every block that it asked for.
	Holes *MirrorHoles `json:"holes,omitempty"`

	MirrorTotals
}

// IsPartial reports whether the mirror is known to lack pieces or blocks of its source.
func (m Mirror) IsPartial() bool { return m.Missing.Pieces > 0 || m.Holes != nil }

// MirrorHoles are the blocks of a source that no node has sent.
type MirrorHoles struct {
	Count  int      `json:"count"`
	Blocks []string `json:"blocks"` // the CIDs of the first hundred
}

// MirrorTotals count the pieces of a mirror. Held and Dropped together stay within its limit.
type MirrorTotals struct {
	// Held are the pieces of the source that the mirror has fetched and measured.
	Held PieceCount `json:"held"`
	// Missing are the other pieces of the source. Their bytes are the source's claim, or a guess.
	Missing PieceCount `json:"missing"`
	// Fetching has the bytes of missing pieces that have arrived, but are not pinned yet.
	Fetching uint64 `json:"fetching,omitempty"`
	// Dropped are the pieces that the mirror still keeps, although they have left the source.
	Dropped PieceCount `json:"dropped"`
	// Denied counts the blocks that a denylist has excluded, with everything below them.
	Denied int `json:"denied,omitempty"`
}

// PieceCount is a number of pieces with their size.
type PieceCount struct {
	Pieces int    `json:"pieces"`
	Bytes  uint64 `json:"bytes"`
}
