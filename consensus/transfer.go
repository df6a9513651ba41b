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
)

// Upstream: to transfer leadership to a voter that is behind, raft's leadershipTransfer sends a
// request to the goroutine that replicates to that voter. Their channel, triggerDeferErrorCh, holds
// one request, which stays there when the transfer times out. A second transfer then blocks, for
// good if the leader steps down. raft never ends that transfer, and refuses all writes whenever
// this peer leads again. Every transfer therefore goes through this file, which does not ask a
// failed voter again until it has caught up.

var errNoSuccessor = errors.New("no other voter is connected and able to take the lead")

// transfers remembers the transfers of leadership that have failed in one term.
type transfers struct {
	running sync.Mutex // held during an attempt to transfer the leadership
	// attemptedIn is the term of the latest attempt.
	attemptedIn atomic.Uint64

	mu     sync.Mutex
	term   uint64
	failed map[peer.ID]failedTransfers
}

// failuresIn returns a copy of the failures in a term. It forgets those of earlier terms.
func (t *transfers) failuresIn(term uint64) map[peer.ID]failedTransfers {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed == nil || term > t.term {
		t.term, t.failed = term, make(map[peer.ID]failedTransfers)
	}
	return maps.Clone(t.failed)
}

// noteFailure records a failed transfer of the leadership to a voter. It ignores failures from an
// earlier term.
func (t *transfers) noteFailure(id peer.ID, term, lastIndex uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if term == t.term {
		t.failed[id] = failedTransfers{count: t.failed[id].count + 1, lastIndex: lastIndex}
	}
}

// failedTransfers counts the failed transfers of the leadership to one voter.
type failedTransfers struct {
	count     int
	lastIndex uint64 // last index of this peer's log at the latest failure
}

func anyVoter(peer.ID) bool { return true }

// transfer makes one attempt to pass the lead to a voter for which suits returns true. raft's
// election timeout bounds it. Success means only that this peer has stepped down. It can still win
// the next election.
//
// suits may make network calls, because it runs without a lock.
func (c *Consensus) transfer(suits func(peer.ID) bool) error {
	candidates := c.successors(c.raft.CurrentTerm())
	i := slices.IndexFunc(candidates, suits)
	if i < 0 {
		return errNoSuccessor
	}
	return c.transferTo(candidates[i])
}

func (c *Consensus) transferTo(id peer.ID) error {
	if !c.gate.Enter() {
		return ErrClosed
	}
	defer c.gate.Leave()
	if !c.transfers.running.TryLock() {
		return raft.ErrLeadershipTransferInProgress
	}
	defer c.transfers.running.Unlock()
	term := c.raft.CurrentTerm()
	// Check the voter again under the lock, because a concurrent transfer to it may just have failed.
	if !slices.Contains(c.successors(term), id) {
		return errNoSuccessor
	}
	to := id.String()
	c.transfers.attemptedIn.Store(term)
	err := c.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error()
	if err != nil {
		c.transfers.noteFailure(id, term, c.raft.LastIndex())
		return fmt.Errorf("transfer to peer %s: %w", id, err)
	}
	return nil
}

// voterFailed reports whether an error of transfer means that a voter was asked and did not take
// the lead. All other errors occur immediately, so a warning about them would repeat at every
// retry.
func voterFailed(err error) bool {
	return err != nil && !errors.Is(err, errNoSuccessor) && !errors.Is(err, ErrClosed) &&
		!errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

// successors returns the voters that may be asked to take the lead. Those with the fewest failures
// come first, and among them those with the most entries.
func (c *Consensus) successors(term uint64) []peer.ID {
	failed := c.transfers.failuresIn(term)
	reach := make(map[peer.ID]uint64)
	var ids []peer.ID
	for _, id := range c.Voters() {
		reach[id] = c.guard.notices.lastAcknowledged(raft.ServerID(id.String()), term)
		if id != c.id && c.isReachable(id) && reach[id] >= failed[id].lastIndex {
			ids = append(ids, id)
		}
	}
	slices.SortStableFunc(ids, func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(failed[a].count, failed[b].count), cmp.Compare(reach[b], reach[a]))
	})
	return ids
}
