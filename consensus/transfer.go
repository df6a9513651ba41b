package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// To transfer leadership to a voter that is behind, raft leaves a request for the goroutine that
// replicates to it. There is room for one, and it stays there when the transfer times out. A second
// transfer then blocks, and does so for good if the leader steps down. raft never ends that
// transfer, and refuses all writes whenever this peer leads again. So a voter that has failed to
// take the lead is not asked again until it has caught up.

var errNoSuccessor = errors.New("no other voter is connected and able to take the lead")

// transfers remembers the transfers of leadership that have failed in one term.
type transfers struct {
	running sync.Mutex // held during an attempt; guards the other fields
	term    uint64
	failed  map[peer.ID]failedTransfers
}

// failedTransfers are the failures of one voter.
type failedTransfers struct {
	count     int
	lastIndex uint64 // of this peer's log, at the last one
}

func anyVoter(peer.ID) bool { return true }

// transfer makes one attempt to pass the lead to a voter that suits. raft's election timeout bounds
// it. Success means only that this peer has stepped down. It can still win the next election.
func (c *Consensus) transfer(suits func(peer.ID) bool) error {
	if !c.gate.Enter() {
		return ErrClosed
	}
	defer c.gate.Leave()
	t := &c.transfers
	if !t.running.TryLock() {
		return raft.ErrLeadershipTransferInProgress
	}
	defer t.running.Unlock()
	if term := c.raft.CurrentTerm(); t.failed == nil || term != t.term {
		t.term, t.failed = term, make(map[peer.ID]failedTransfers)
	}
	candidates := c.successors()
	i := slices.IndexFunc(candidates, suits)
	if i < 0 {
		return errNoSuccessor
	}
	id := candidates[i]
	to := id.String()
	err := c.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error()
	if err != nil {
		t.failed[id] = failedTransfers{count: t.failed[id].count + 1, lastIndex: c.raft.LastIndex()}
		return fmt.Errorf("transfer to peer %s: %w", id, err)
	}
	return nil
}

// voterFailed reports whether transfer has asked a voter in vain. Its other errors come at once, so
// a warning about them would repeat at every retry.
func voterFailed(err error) bool {
	return err != nil && !errors.Is(err, errNoSuccessor) && !errors.Is(err, ErrClosed) &&
		!errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

// successors returns the voters that may be asked to take the lead. Those with the fewest failures
// come first, and among them those with the most entries.
func (c *Consensus) successors() []peer.ID {
	t := &c.transfers
	reach := make(map[peer.ID]uint64)
	var ids []peer.ID
	for _, id := range c.Voters() {
		reach[id] = c.guard.notices.reach(raft.ServerID(id.String()), t.term)
		if id != c.id && c.isReachable(id) && reach[id] >= t.failed[id].lastIndex {
			ids = append(ids, id)
		}
	}
	slices.SortStableFunc(ids, func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(t.failed[a].count, t.failed[b].count), cmp.Compare(reach[b], reach[a]))
	})
	return ids
}
