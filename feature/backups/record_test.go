package backups

import (
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// A change of one record fails if the other one has changed since its decision. Only an unfinished
// upgrade needs a write of the ledger for that.
func TestChangesRace(t *testing.T) {
	state, ctx := peertest.Start(t, nil).Replicated(), consensus.AsOperator(t.Context())
	b := &Backups{state: state, ledger: records.NewTable[ledger](state, "backup/"),
		sources: records.NewTable[sourceList](state, "backup/")}
	edits := map[string]func(*stored) error{
		"the ledger":  func(r *stored) error { r.Job.Attempt++; return nil },
		"the sources": func(r *stored) error { r.sources = append(r.sources, source{}); return nil },
	}
	// change commits an edit, and returns the revision of the ledger afterwards.
	change := func(edit func(*stored) error) uint64 {
		if err := b.change(ctx, edit); err != nil {
			t.Fatal(err)
		}
		l, err := b.ledger.Get(ctx, ledgerID)
		if err != nil {
			t.Fatal(err)
		}
		return l.Revision
	}
	peertest.AwaitFinish(t, state)
	for _, upgrade := range peertest.Upgrades() {
		for first := range edits {
			for second := range edits {
				peertest.SetFinished(t, state, upgrade.Before)
				before := change(func(r *stored) error { r.push(&job{ID: first + second}); return nil })
				ops, err := b.decide(ctx, edits[first])
				if err != nil {
					t.Fatal(err)
				}
				peertest.SetFinished(t, state, upgrade.After)
				wrote := change(edits[second]) != before
				if wrote != (second == "the ledger" || !upgrade.After) {
					t.Errorf("%s: a change of %s has written the ledger: %t", upgrade.Name, second, wrote)
				}
				if err := records.Commit(ctx, state, ops...); !errors.Is(err, consensus.ErrConflict) {
					t.Errorf("%s: a change of %s after one of %s: got %v", upgrade.Name, first, second, err)
				}
			}
		}
	}
}
