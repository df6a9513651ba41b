package consensus

import (
	"errors"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/httperr"
)

var (
	// ErrNoLeader: no leader was found in time. Nothing was changed.
	ErrNoLeader = httperr.WithCode(httperr.NoLeader, errors.New("the cluster has no leader"))
	// ErrUnknownOutcome: the operations were proposed, but this peer did not learn in time whether
	// they were committed.
	ErrUnknownOutcome = httperr.WithCode(httperr.UnknownOutcome,
		errors.New("outcome of the operation is unknown"))
	// ErrOverloaded: this peer's bounded queue of operations is full. Nothing
	// was changed.
	ErrOverloaded = errors.New("too many operations are waiting")
	// ErrDiskFull: this peer or the leader has too little free space. Nothing was changed. Removals
	// and takedowns are still accepted.
	ErrDiskFull = httperr.WithCode(httperr.NoSpace, errors.New("disk is full"))
	// ErrClosed: this peer's consensus is closed or closing.
	ErrClosed = pinset.ErrClosed
	// ErrReadSnapshotEnded: a raft snapshot has replaced the state during InReadSnapshot. A new call
	// may succeed.
	ErrReadSnapshotEnded = pinset.ErrReadSnapshotEnded
	// ErrInvalid: an operation cannot be represented in the log. Nothing was
	// changed.
	ErrInvalid = pinset.ErrInvalid
	// ErrHasState: this peer already belongs to a cluster.
	ErrHasState = errors.New("consensus state exists already")
	// ErrNotMember: this peer is not, or not yet, a member of a cluster. Nothing was
	// changed.
	ErrNotMember = errors.New("not in a cluster")
	// ErrCorrupt: stored or received bytes fail their checks.
	ErrCorrupt = disk.ErrCorrupt
	// ErrDiverged: this peer holds changes unknown to the cluster, because other peers' disks were
	// rolled back. It must not return under its old ID.
	ErrDiverged = pinset.ErrDiverged
	// ErrConflict is the result of an operation whose condition fails.
	ErrConflict = pinset.ErrConflict
	// ErrOverPins and ErrOverBytes: the pin exceeds its account's quota. A QuotaError has the numbers.
	ErrOverPins  = pinset.ErrOverPins
	ErrOverBytes = pinset.ErrOverBytes
	// ErrNotApplied: the operation had no effect, because another operation of the same atomic call
	// failed.
	ErrNotApplied = pinset.ErrNotApplied
)
