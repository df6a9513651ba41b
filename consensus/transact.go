package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// Transact commits the operations that decide derives from the state, all or none, in one entry.
//
// decide must read with the context that it gets, and each operation must name the revision that it
// is based on (Op.IfRevision). For a value that it depends on but does not change, it adds a
// requirement (pinset.RequireOp).
//
// Transact calls decide again when a revision is outdated or an operation has nothing to remove, so
// decide must have no side effects. The first call reads this peer's applied state, which needs no
// network call; later ones follow a Barrier. An error from decide is returned only if it follows a
// Barrier; otherwise it triggers one and a retry.
//
// The options Atomic and OnLeader always apply. Transact returns the errors of decide and Commit.
func (c *Consensus) Transact(ctx context.Context,
	decide func(context.Context) ([]pinset.Op, error), o CommitOptions) (Commit, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return Commit{}, err
	}
	ctx = WithoutReadSnapshot(ctx)
	o.Atomic, o.OnLeader = true, true
	for current := false; ; current = true {
		if current {
			if err := c.Barrier(ctx); err != nil {
				return Commit{}, fmt.Errorf("read the current state: %w", err)
			}
		}
		ops, err := decide(WithStale(ctx))
		if err != nil && !current {
			continue
		}
		if err != nil {
			return Commit{}, err
		}
		done, err := c.Commit(ctx, o, ops...)
		if err != nil {
			return done, err
		}
		if err = done.Err(); err == nil || !isOutdated(err) {
			return done, err
		}
	}
}

// isOutdated reports whether an operation failed because it was based on a stale state.
func isOutdated(err error) bool {
	return errors.Is(err, ErrConflict) || errors.Is(err, state.ErrNotFound)
}
