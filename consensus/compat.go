package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// FinishKey is the key under which package capability records that the upgrade is finished. Release
// 0.5 added that record together with requirements, so its existence shows that all members support
// requirements.
const FinishKey = space.Member + "/upgrade"

// ValueReader reads replicated values, see [Consensus.Value].
type ValueReader interface {
	Value(ctx context.Context, key string) (pinset.Value, error)
}

// finishRevision returns the index of the log entry that marked the cluster's upgrade as finished
// (see FinishKey), from this peer's applied state. It returns 0 if there is none, or if the read
// fails.
func finishRevision(ctx context.Context, s ValueReader) uint64 {
	finish, err := s.Value(WithStale(ctx), FinishKey)
	if err != nil {
		return 0
	}
	return finish.Revision
}

// MayRequire reports whether commits may have requirements. It reads one local value. Peers learn
// at different times that the upgrade is finished, so other peers may still commit without
// requirements after MayRequire has returned true.
func MayRequire(ctx context.Context, s ValueReader) bool { return finishRevision(ctx, s) != 0 }

// MayRequireInsteadOf reports whether a commit may use requirements instead of a compare-and-swap
// on a value that all writers share. The parameter guard is that value's revision, as the caller
// has read it. The result is true only if the value was rewritten after the upgrade finished. That
// rewrite fails every compare-and-swap still in flight, which could otherwise miss a concurrent
// commit that uses requirements.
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
