package moves

import (
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/folder"
)

// move is the replicated record of a move. Peers of other releases read it too, so its JSON must
// stay the same when the API's types change.
type move struct {
	ID       string    `json:"id"`
	Kind     string    `json:"kind"`
	Place    string    `json:"place"`
	Peer     string    `json:"peer"`
	PeerName string    `json:"peer_name"`
	DryRun   bool      `json:"dry_run,omitempty"`
	Release  bool      `json:"release,omitempty"`
	State    string    `json:"state"`
	Error    string    `json:"error,omitempty"`
	Started  time.Time `json:"started"`
	Updated  time.Time `json:"updated"`

	progress

	Request      request     `json:"request"` // cleared when the move ends
	Owner        authz.Owner `json:"owner"`
	DialAnywhere bool        `json:"anywhere,omitempty"` // the move may connect to any address
	Nodes        []string    `json:"nodes,omitempty"`    // source nodes that all members dial
	Identity     string      `json:"identity,omitempty"` // the adopted repository's peer ID

	// Credential and Client identify the sender of the request that started the move, for the audit
	// log.
	Credential string `json:"credential,omitempty"`
	Client     string `json:"client,omitempty"`
}

// progress is the result of one attempt at a move. The next attempt counts from zero.
type progress struct {
	Pins       int       `json:"pins"`
	Files      int       `json:"files"`
	Keys       int       `json:"keys"`
	Names      int       `json:"names"`
	Settings   int       `json:"settings"`
	Known      int       `json:"known"`
	Pending    int       `json:"pending"`
	Bytes      uint64    `json:"bytes"`
	Incomplete int       `json:"incomplete"`
	Refused    int       `json:"refused"`
	Problems   []problem `json:"problems,omitempty"`
	Notes      []string  `json:"notes,omitempty"`
}

// warningPrefix marks a stored note as a warning.
const warningPrefix = "WARNING: "

// remarks separates the stored notes into plain ones and warnings.
func (p progress) remarks() (notes, warnings []string) {
	for _, note := range p.Notes {
		if warning, ok := strings.CutPrefix(note, warningPrefix); ok {
			warnings = append(warnings, warning)
		} else {
			notes = append(notes, note)
		}
	}
	return notes, warnings
}

// problem is the stored form of api.MoveProblem, in a record and in the file of problems.
type problem struct {
	What       string `json:"what"`
	Name       string `json:"name,omitempty"`
	Incomplete bool   `json:"incomplete,omitempty"`
	Reason     string `json:"reason"`
}

// request is the stored form of api.MoveRequest. It omits the request's list of pins, which is
// stored in a file on the peer that runs the move.
type request struct {
	From         string        `json:"from,omitempty"`
	To           string        `json:"to,omitempty"`
	Kind         string        `json:"kind,omitempty"`
	DryRun       bool          `json:"dry_run,omitempty"`
	StallTimeout string        `json:"patience,omitempty"`
	Gateways     []string      `json:"gateways,omitempty"`
	Nodes        []string      `json:"nodes,omitempty"`
	Token        string        `json:"token,omitempty"`
	S3           folder.Access `json:"s3,omitzero"`
	BlocksOnly   bool          `json:"blocks_only,omitempty"`
	Release      bool          `json:"release,omitempty"`
	Lost         bool          `json:"lost,omitempty"`
	Name         string        `json:"name,omitempty"`
	Label        string        `json:"label,omitempty"`
	Account      string        `json:"account,omitempty"`
}

func requestOf(r api.MoveRequest) request {
	return request{
		From: r.From, To: r.To, Kind: r.Kind, DryRun: r.DryRun, StallTimeout: r.Patience,
		Gateways: r.Gateways, Nodes: r.Nodes, Token: r.Token, S3: folder.Access(r.S3),
		BlocksOnly: r.BlocksOnly, Release: r.Release, Lost: r.Lost,
		Name: r.Name, Label: r.Label, Account: r.Account,
	}
}

// status returns the public part of the record.
func (m move) status() api.MoveStatus {
	s := api.MoveStatus{
		ID: m.ID, Kind: m.Kind, Place: m.Place, Peer: m.Peer, PeerName: m.PeerName,
		DryRun: m.DryRun, Release: m.Release, State: m.State, Error: m.Error,
		Started: m.Started, Updated: m.Updated,
		Pins: m.Pins, Files: m.Files, Keys: m.Keys, Names: m.Names, Settings: m.Settings,
		Known: m.Known, Pending: m.Pending, Bytes: m.Bytes,
		Incomplete: m.Incomplete, Refused: m.Refused,
	}
	s.Notes, s.Warnings = m.remarks()
	for _, p := range m.Problems {
		s.Problems = append(s.Problems, api.MoveProblem(p))
	}
	return s
}

func (m move) ended() bool { return api.MoveStatus{State: m.State}.Ended() }

// end sets the move's final state, and clears its request, which may contain credentials.
func (m *move) end(state string) {
	m.State = state
	m.Request = request{}
	m.Nodes = nil
}
