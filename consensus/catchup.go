package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// errLeaderLost is a timeout and not ErrNoLeader, because the caller may have committed a change.
var errLeaderLost = fmt.Errorf("this peer has lost contact with the leader%.0w",
	context.DeadlineExceeded)

// WaitApplied waits until this peer has applied the log up to an index. It fails with ErrClosed or
// ctx's error, and times out if this peer has no leader.
func (c *Consensus) WaitApplied(ctx context.Context, index uint64) error {
	if c.machine.Applied() >= index {
		return nil
	}
	return c.leaders.whileLeaderIsKnown(ctx,
		func(ctx context.Context) error { return c.machine.WaitApplied(ctx, index) })
}

// awaitAgreement waits until this peer's log matches the leader's log in a term. Until then its
// state may hold divergent entries.
func (b *readBarriers) awaitAgreement(ctx context.Context, term uint64) error {
	agrees := func() bool { return b.guard.agreedTerm.Load() >= term || b.raft.State() == raft.Leader }
	if agrees() {
		return nil
	}
	return b.leaders.whileLeaderIsKnown(ctx, func(ctx context.Context) (err error) {
		for err == nil && !agrees() {
			err = b.leaders.pause(ctx, nil)
		}
		return err
	})
}

// whileLeaderIsKnown calls wait for CommitTimeout at a time, and gives up if no leader is known
// afterwards. Catching up may take long, but a peer that is removed or cut off would wait forever.
func (w *leaderWatch) whileLeaderIsKnown(ctx context.Context,
	wait func(context.Context) error) error {
	for {
		limited, cancel := context.WithTimeout(ctx, w.opts.CommitTimeout)
		err := wait(limited)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
		if leader, _ := w.refresh(); leader == "" {
			return errLeaderLost
		}
	}
}
