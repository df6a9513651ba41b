// This file can be deleted when support for release 0.4 ends. Members of 0.4 cannot apply
// requirements, the operations that only check a condition.

package backups

import (
	"context"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// supportedOps returns the operations on the ledger and the sources in a form that all members
// support. While members of release 0.4 may remain, every change rewrites the ledger, so that the
// ledger's revision also detects concurrent changes of the sources.
func (b *Backups) supportedOps(ctx context.Context, edited records.Record[ledger],
	onLedger, onSources pinset.Op) []pinset.Op {
	switch {
	case consensus.MayRequireInsteadOf(ctx, b.state, edited.Revision):
		return []pinset.Op{onLedger, onSources}
	case onSources.IsRequirement():
		return []pinset.Op{b.ledger.Set(edited)}
	}
	return []pinset.Op{b.ledger.Set(edited), onSources}
}
