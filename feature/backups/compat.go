// This file can be deleted with support for release 0.4, whose members cannot apply a requirement.

package backups

import (
	"context"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// supportedOps returns the operations on the ledger and the sources, in a form that all members
// support. Without requirements every change rewrites the edited ledger, whose revision thus guards
// the sources too.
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
