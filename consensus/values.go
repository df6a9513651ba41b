package consensus

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/consensus/pinset"
)

// Value returns the value of a key, linearizably unless ctx is stale. If there is none, the error
// is state.ErrNotFound itself, and the revision for Op.IfRevision is 0.
func (c *Consensus) Value(ctx context.Context, key string) (pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return pinset.Value{}, fmt.Errorf("read value of %s: %w", key, err)
	}
	return c.machine.Value(ctx, key)
}

// Values returns the values whose key begins with prefix, ordered by key, linearizably unless ctx
// is stale.
func (c *Consensus) Values(ctx context.Context, prefix string) ([]pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read values of %s: %w", prefix, err)
	}
	return c.machine.Values(ctx, prefix)
}

// ValuesBetween returns the first limit values with from <= key < to, ordered by key, linearizably
// unless ctx is stale.
func (c *Consensus) ValuesBetween(ctx context.Context, from, to string,
	limit int) ([]pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read values from %s to %s: %w", from, to, err)
	}
	return c.machine.ValuesBetween(ctx, from, to, limit)
}
