package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/raftguard"
)

// Upstream: to transfer leadership to a voter that is behind, raft's leadershipTransfer sends a
// request to the goroutine that replicates to that voter. Their channel, triggerDeferErrorCh, holds
// one request, which stays there when the transfer times out. A second transfer then blocks, for
// good if the leader steps down. raft never ends that transfer, and refuses all writes whenever
// this peer leads again. Every transfer therefore goes through this file, which does not retry a
// failed voter until it has caught up.

var errNoSuccessor = errors.New("no other voter is connected and able to take the lead")

// Leadership transfers the lead to other voters. One transfer runs at a time, and a voter that has
// failed one is not tried again in that term until it has caught up. Any goroutine may use it.
type Leadership struct {
	id      peer.ID
	opts    *Options
	raft    *raft.Raft
	guard   *raftguard.Guard
	disk    *diskWatch
	leaders *leaderWatch
	config  *RaftConfig
	methods *methods
	life    *lifetime

	stopping  atomic.Bool // see BeginStop
	stepDowns stepDowns
	running   sync.Mutex // held during an attempt to transfer the leadership
	// attemptedIn is the term of the latest attempt.
	attemptedIn atomic.Uint64

	mu     sync.Mutex
	term   uint64
	failed map[peer.ID]failedTransfers
}

// failuresIn returns a copy of the failures in a term. It forgets those of earlier terms.
func (l *Leadership) failuresIn(term uint64) map[peer.ID]failedTransfers {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil || term > l.term {
		l.term, l.failed = term, make(map[peer.ID]failedTransfers)
	}
	return maps.Clone(l.failed)
}

// noteFailure records a failed transfer of the leadership to a voter. It ignores failures from an
// earlier term.
func (l *Leadership) noteFailure(id peer.ID, term, lastIndex uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term == l.term {
		l.failed[id] = failedTransfers{count: l.failed[id].count + 1, lastIndex: lastIndex}
	}
}

// failedTransfers counts the failed transfers of the leadership to one voter.
type failedTransfers struct {
	count     int
	lastIndex uint64 // last index of this peer's log at the latest failure
}

func anyVoter(peer.ID) bool { return true }

// transfer makes one attempt to pass the lead to a voter for which eligible returns true. raft's
// election timeout bounds it. Success means only that this peer has stepped down. It can still win
// the next election.
//
// eligible may make network calls, because it runs without a lock.
func (l *Leadership) transfer(eligible func(peer.ID) bool) error {
	candidates := l.successors(l.raft.CurrentTerm())
	i := slices.IndexFunc(candidates, eligible)
	if i < 0 {
		return errNoSuccessor
	}
	return l.transferTo(candidates[i])
}

func (l *Leadership) transferTo(id peer.ID) error {
	if !l.life.gate.Enter() {
		return ErrClosed
	}
	defer l.life.gate.Leave()
	if !l.running.TryLock() {
		return raft.ErrLeadershipTransferInProgress
	}
	defer l.running.Unlock()
	term := l.raft.CurrentTerm()
	// Check the voter again under the lock, because a concurrent transfer to it may just have failed.
	if !slices.Contains(l.successors(term), id) {
		return errNoSuccessor
	}
	to := id.String()
	l.attemptedIn.Store(term)
	if len(l.opts.Disks.Sick()) > 0 {
		l.disk.yielding.Store(l.disk.now())
		defer l.disk.yielding.Store(0)
	}
	err := l.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error()
	if err != nil {
		l.noteFailure(id, term, l.raft.LastIndex())
		return fmt.Errorf("transfer to peer %s: %w", id, err)
	}
	return nil
}

// voterFailed reports whether an error of transfer means that a voter was tried and did not take
// the lead. All other errors occur immediately, so a warning about them would repeat at every
// retry.
func voterFailed(err error) bool {
	return err != nil && !errors.Is(err, errNoSuccessor) && !errors.Is(err, ErrClosed) &&
		!errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

// successors returns the voters that may be asked to take the lead. Those with the fewest failures
// come first, and among them those with the most entries.
func (l *Leadership) successors(term uint64) []peer.ID {
	failed := l.failuresIn(term)
	reach := make(map[peer.ID]uint64)
	var ids []peer.ID
	for _, id := range l.config.Voters() {
		reach[id] = l.guard.LastAcknowledged(raft.ServerID(id.String()), term)
		if id != l.id && l.config.isReachable(id) && reach[id] >= failed[id].lastIndex {
			ids = append(ids, id)
		}
	}
	slices.SortStableFunc(ids, func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(failed[a].count, failed[b].count), cmp.Compare(reach[b], reach[a]))
	})
	return ids
}
