package consensus

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/consensus/pinset"
)

// InReadSnapshot calls f with a context under which all reads of pins, claims, charges and values
// see one state. That state has every change that was acknowledged before the call. A nested call
// uses the outer read snapshot. The context must not be used for reads after f has returned.
//
// f may take minutes, and blocks nothing. Its reads fail with ErrReadSnapshotEnded when this peer
// installs a raft snapshot, and with ErrClosed. Commits, transactions, Usage and Sums ignore the
// read snapshot, and use the current state.
func (c *Consensus) InReadSnapshot(ctx context.Context, f func(context.Context) error) error {
	if c.machine.HasReadSnapshot(ctx) {
		return f(ctx)
	}
	if err := c.Barrier(ctx); err != nil {
		return fmt.Errorf("read the current state: %w", err)
	}
	ctx, release, err := c.machine.OpenReadSnapshot(ctx)
	if err != nil {
		return fmt.Errorf("read the current state: %w", err)
	}
	defer release()
	return f(ctx)
}

// WithoutReadSnapshot returns a context for reads of the current state, even within InReadSnapshot.
func WithoutReadSnapshot(ctx context.Context) context.Context {
	return pinset.WithoutReadSnapshot(ctx)
}
