package backups

import (
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// A change of one record fails if the other one has changed since its decision.
func TestChangesRace(t *testing.T) {
	state, ctx := peertest.Start(t, nil).Replicated(), authz.AsOperator(t.Context())
	b := &Backups{state: state, ledger: records.NewTable[ledger](state, "backup/"),
		sources: records.NewTable[sourceList](state, "backup/")}
	edits := map[string]func(*backupState) error{
		"the ledger":  func(r *backupState) error { r.Job.Attempt++; return nil },
		"the sources": func(r *backupState) error { r.sources = append(r.sources, restoreSource{}); return nil },
	}
	// change commits an edit, and returns the revision of the ledger afterwards.
	change := func(edit func(*backupState) error) uint64 {
		testkit.Must(t, b.change(ctx, edit))
		l, err := b.ledger.Get(ctx, ledgerID)
		testkit.Must(t, err)
		return l.Revision
	}
	for first := range edits {
		for second := range edits {
			before := change(func(r *backupState) error { r.push(&job{ID: first + second}); return nil })
			ops, err := b.decide(ctx, edits[first])
			testkit.Must(t, err)
			if wrote := change(edits[second]) != before; wrote != (second == "the ledger") {
				t.Errorf("a change of %s has written the ledger: %t", second, wrote)
			}
			if err := records.Commit(ctx, state, ops...); !errors.Is(err, consensus.ErrConflict) {
				t.Errorf("a change of %s after one of %s: got %v", first, second, err)
			}
		}
	}
}
