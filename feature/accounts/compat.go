// This file can be deleted when support for release 0.4 ends. Members of 0.4 cannot apply
// requirements, the operations that only check a condition. Existing clusters and backups will
// still contain changeKey, so readers must keep skipping that key.

package accounts

import (
	"context"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// changeKey is the key of an empty value whose revision detects concurrent changes of credentials.
// Until the upgrade from release 0.4 is finished, each change rewrites the value. The first change
// after the upgrade rewrites it a last time.
const changeKey = prefix + "change"

// requireUnchanged returns the operation that makes a commit fail if the credentials or accounts
// are no longer those of a snapshot.
func (r *Registry) requireUnchanged(ctx context.Context, b *snapshot) pinset.Op {
	if consensus.MayRequireInsteadOf(ctx, r.values, b.changeRevision) {
		return b.unchanged
	}
	return pinset.SetValueOp(changeKey, nil).IfRevision(b.changeRevision)
}
