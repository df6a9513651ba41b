package api

import "time"

// The kinds of moves.
const (
	MoveRepo     = "kubo"     // a repository of kubo or IPFS Desktop
	MoveCluster  = "cluster"  // the REST API of an IPFS Cluster
	MoveService  = "service"  // a pinning service
	MoveFile     = "file"     // a CAR file or a list
	MoveFolder   = "folder"   // a folder or an S3 bucket
	MoveFilebase = "filebase" // an S3 bucket whose objects all name their CIDs
	MoveExport   = "export"
)

// The states of a move. The last three are final.
const (
	MoveWaiting   = "waiting"   // for its peer, which runs one move at a time
	MoveReading   = "reading"   // reading the source
	MoveSecuring  = "securing"  // everything is pinned; the holders are fetching the blocks
	MoveReleasing = "releasing" // the blocks of a repository are copied into packs
	MoveDone      = "done"
	MoveStopped   = "stopped"
	MoveFailed    = "failed"
)

// MoveListBytes bounds a list in a request. A larger one must be a file on the peer.
const MoveListBytes = 128 << 20

// MoveRequest is the body of POST /moves. It has one of From, List and To.
type MoveRequest struct {
	// From is an absolute path on the peer, a URL, s3://BUCKET/PREFIX, or the name of a service of
	// `ipfs pin remote`.
	From string `json:"from,omitempty"`
	List string `json:"list,omitempty"` // the text of a list of CIDs or CAR files
	To   string `json:"to,omitempty"`   // exports to an absolute path or to s3://BUCKET/PREFIX
	Kind string `json:"kind,omitempty"` // empty: the peer detects it

	DryRun bool `json:"dry_run,omitempty"`
	// Patience is the timeout for missing content that makes no progress, such as "2m".
	Patience string   `json:"patience,omitempty"`
	Gateways []string `json:"gateways,omitempty"` // URLs of trustless gateways with the content
	Nodes    []string `json:"nodes,omitempty"`    // multiaddresses of IPFS nodes with the content
	Token    string   `json:"token,omitempty"`    // of a pinning service or cluster
	S3       S3Access `json:"s3,omitzero"`

	BlocksOnly bool `json:"blocks_only,omitempty"` // serves a repository's blocks, and nothing else
	Release    bool `json:"release,omitempty"`     // copies them, so it can be deleted
	Lost       bool `json:"lost,omitempty"`        // lets a release give up missing items

	// These select what is exported.
	Name    string `json:"name,omitempty"`    // pins whose name has this prefix
	Label   string `json:"label,omitempty"`   // a published name, or KEY=VALUE in the metadata
	Account string `json:"account,omitempty"` // pins and names of the account with this name or ID
}

// S3Access says how to reach a bucket. Without an endpoint and a key, the peer uses its own account
// on AWS.
type S3Access struct {
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`
	Key      string `json:"key,omitempty"`
	Secret   string `json:"secret,omitempty"`
	Session  string `json:"session,omitempty"`
	// BucketInHost sends the requests to BUCKET.HOST, instead of HOST/BUCKET. It needs Endpoint.
	BucketInHost bool `json:"bucket_in_host,omitempty"`
}

// MoveStatus describes an adoption or an export. In a dry run, the numbers say what would happen.
type MoveStatus struct {
	ID       string    `json:"id"`
	Kind     string    `json:"kind"`
	Place    string    `json:"place"` // the source or target, without credentials
	Peer     string    `json:"peer"`  // ID of the member that runs it
	PeerName string    `json:"peer_name"`
	PeerDown bool      `json:"peer_down,omitempty"` // the move waits until that member is back
	DryRun   bool      `json:"dry_run,omitempty"`
	Release  bool      `json:"release,omitempty"`
	State    string    `json:"state"`
	Error    string    `json:"error,omitempty"` // why it failed
	Started  time.Time `json:"started"`
	Updated  time.Time `json:"updated"`

	Pins     int `json:"pins"`
	Files    int `json:"files"` // entries in the top folder of the files
	Keys     int `json:"keys"`
	Names    int `json:"names"`
	Settings int `json:"settings"`
	Known    int `json:"known"` // how many of these already existed

	Pending int    `json:"pending"` // pins whose holders still need blocks
	Bytes   uint64 `json:"bytes"`   // copied from CAR files or a repository, or exported

	Incomplete int           `json:"incomplete"`
	Refused    int           `json:"refused"`
	Problems   []MoveProblem `json:"problems,omitempty"` // the first incomplete or refused items
	Notes      []string      `json:"notes,omitempty"`
	// Warnings describe results that can break an application, although the move succeeds.
	Warnings []string `json:"warnings,omitempty"`
}

// Ended reports whether the state is final.
func (m MoveStatus) Ended() bool {
	return m.State == MoveDone || m.State == MoveStopped || m.State == MoveFailed
}

// Title says what the move does.
func (m MoveStatus) Title() string {
	title := "adoption of " + m.Place
	if m.Kind == MoveExport {
		title = "export to " + m.Place
	} else if m.Release {
		title = "release of " + m.Place
	}
	if m.DryRun {
		title += " (dry run)"
	}
	return title
}

// MoveProblem is an item that a move could not transfer.
type MoveProblem struct {
	What string `json:"what"` // a CID, a file, a line or a key
	Name string `json:"name,omitempty"`
	// Incomplete is set if only blocks are missing. Otherwise the item was refused.
	Incomplete bool   `json:"incomplete,omitempty"`
	Reason     string `json:"reason"`
}

// Kind returns "incomplete" or "refused".
func (p MoveProblem) Kind() string {
	if p.Incomplete {
		return "incomplete"
	}
	return "refused"
}
