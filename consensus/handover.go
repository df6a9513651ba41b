package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Handover transfers leadership to another voter. It does nothing if this peer does not lead or is
// the only voter. It retries until ctx ends. Call it before Close, so that the cluster need not
// wait for a timeout.
func (c *Consensus) Handover(ctx context.Context) error {
	for c.raft.State() == raft.Leader && len(c.Voters()) > 1 {
		err := c.transfer(anyVoter)
		if err == nil || errors.Is(err, raft.ErrNotLeader) {
			if !c.winsAgain(ctx) {
				return nil
			}
			err = errors.New("this peer won the election itself")
		}
		if pauseErr := c.pause(ctx, nil); pauseErr != nil {
			return fmt.Errorf("hand over leadership: %w: %w", pauseErr, err)
		}
	}
	return nil
}

// winsAgain reports whether this peer wins the election after a transfer. It waits until a leader
// is known, the quorum is lost or ctx ends.
func (c *Consensus) winsAgain(ctx context.Context) bool {
	for {
		leader, changed := c.leaders.refresh()
		if leader != "" {
			return leader == c.id
		}
		if _, quorum := c.electionRank(""); !quorum || c.pause(ctx, changed) != nil {
			return false
		}
	}
}
