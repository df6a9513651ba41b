package mover

import (
	"context"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Env is the mover's interface to the cluster. [PeerEnv] is a real cluster.
type Env interface {
	Now() time.Time
	// State describes the cluster, from local knowledge.
	State(ctx context.Context) (ClusterState, error)
	// Barrier returns when later reads include every acknowledged change.
	Barrier(ctx context.Context) error
	// Entries returns the first limit pins after a CID.
	Entries(ctx context.Context, after clusterapi.Cid, limit int) ([]pinset.Entry, error)
	// AllEverywhere reports whether every pin is on every peer. It reads no pin.
	AllEverywhere() bool
	// Commit stores the entries, each by compare-and-swap on its revision.
	Commit(ctx context.Context, entries []pinset.Entry) (consensus.Commit, error)
	// CheckCopies asks members whether they hold pins. It waits briefly for those that are fetching.
	CheckCopies(ctx context.Context, requests []CopyRequest) []CopyReply
	// PinSizes returns the bytes of pins on a member, or 0 for an incomplete pin. Unless exact is set,
	// they are estimates.
	PinSizes(ctx context.Context, member peer.ID, cids []clusterapi.Cid, exact bool) ([]uint64, error)
	// MissingBytes returns the bytes that a member must fetch for each group of pins; nil: unknown.
	// The member may stop counting when its free space is exceeded.
	MissingBytes(ctx context.Context, member peer.ID, groups [][]clusterapi.Cid) ([]*uint64, error)
	// StuckPins lists some of the pins that do not fit on a member.
	StuckPins(ctx context.Context, member peer.ID) ([]clusterapi.Cid, error)
	// ForgetDeparted forgets former members. listed has the peers that pins still name as holders.
	ForgetDeparted(ctx context.Context, listed []peer.ID) error
}

// ClusterState is the state of the members and of the policy.
type ClusterState struct {
	placement.Cluster
	Rules    replication.Rules
	Pace     replication.Pace
	Revision uint64 // changes with Rules and Pace
	// LostAfter is how long a member may be away before its pins get other holders; 0: forever.
	LostAfter time.Duration

	measured bool // the members' disk figures include the mover's last moves
}

// CopyRequest asks whether a member holds a pin, as of a revision.
type CopyRequest struct {
	Member   peer.ID
	Cid      clusterapi.Cid
	Revision uint64
}

// CopyReply is a member's reply to a CopyRequest.
type CopyReply struct {
	Copy   CopyState
	Blocks int // number of blocks that the member has fetched so far
}

// CopyState is the state of a pin on a member.
type CopyState int

// The states of a copy.
const (
	Unknown  CopyState = iota // the member has not replied
	Fetching                  // the member is missing blocks
	Full                      // the member has no space for its missing blocks
	Unlisted                  // the pin has changed, and no longer lists the member
	Held
)
