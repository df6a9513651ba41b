// This file can be deleted with support for release 0.4, whose members cannot apply a requirement.
// Stored clusters and backups keep changeKey, so readers must go on skipping it.

package accounts

import (
	"context"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// changeKey is an empty value. Every change rewrites it while the upgrade is unfinished, and so
// does the first one afterwards. Its revision then detects concurrent changes.
const changeKey = prefix + "change"

// requireUnchanged returns the operation that makes a commit fail if the credentials or accounts
// are no longer those of a snapshot.
func (r *Registry) requireUnchanged(ctx context.Context, b *snapshot) pinset.Op {
	if consensus.MayRequireInsteadOf(ctx, r.values, b.changeRevision) {
		return b.unchanged
	}
	return pinset.SetValueOp(changeKey, nil).IfRevision(b.changeRevision)
}
