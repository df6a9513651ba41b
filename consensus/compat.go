// This file can be deleted with support for release 0.4, whose members stop at a requirement (see
// pinset.RequireOp). It decides from when on commits may have one. Until then, callers use the
// fallbacks in their own compat.go.

package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// FinishKey is the key of package capability's record of the finished upgrade. Release 0.5 added
// that record together with requirements, so its existence shows that all members know them.
const FinishKey = space.Member + "/upgrade"

// ValueReader reads replicated values, see [Consensus.Value].
type ValueReader interface {
	Value(ctx context.Context, key string) (pinset.Value, error)
}

// finishRevision returns the log entry that has finished the upgrade, as far as this peer has
// applied the log. It returns 0 if there is none, or if the read fails.
func finishRevision(ctx context.Context, s ValueReader) uint64 {
	finish, err := s.Value(WithStale(ctx), FinishKey)
	if err != nil {
		return 0
	}
	return finish.Revision
}

// MayRequire reports whether commits may have requirements. It reads one local value. Peers learn
// of the finish at different times, so others may still use their fallback when it returns true.
func MayRequire(ctx context.Context, s ValueReader) bool { return finishRevision(ctx, s) != 0 }

// MayRequireInsteadOf is MayRequire for changes whose fallback rewrites one guard value, with a
// condition on its revision. A fallback in flight would not notice a change that leaves the guard
// alone. The result is therefore false until the guard has been rewritten after the finish, which
// makes all earlier fallbacks fail. guard is the revision that the caller has read.
func MayRequireInsteadOf(ctx context.Context, s ValueReader, guard uint64) bool {
	finish := finishRevision(ctx, s)
	return finish != 0 && guard > finish
}

// refuseEarlyRequirements keeps requirements out of the log while the upgrade is unfinished.
func (c *Consensus) refuseEarlyRequirements(ctx context.Context, ops []pinset.Op) error {
	if !slices.ContainsFunc(ops, pinset.Op.IsRequirement) || MayRequire(ctx, c) {
		return nil
	}
	return fmt.Errorf("%w: members of release 0.4 cannot apply a requirement; finish the upgrade "+
		"first", ErrInvalid)
}
