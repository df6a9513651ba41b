package backups

import (
	"errors"
	"fmt"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// A change of one record fails if the other one has changed since its decision. Only an unfinished
// upgrade needs a write of the ledger for that.
func TestChangesRace(t *testing.T) {
	state, ctx := peertest.Start(t, nil).Replicated(), consensus.AsOperator(t.Context())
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
	setFinished := func(finished bool) {
		n := capability.Finishing
		if finished {
			n = capability.Current
		}
		testkit.Must(t, records.Commit(ctx, state, pinset.SetValueOp(consensus.FinishKey,
			fmt.Appendf(nil, `{"version": 1, "capability": %d}`, n))))
	}
	for name, finished := range map[string]struct{ before, after bool }{
		"unfinished": {false, false}, "finishing": {false, true}, "finished": {true, true},
	} {
		for first := range edits {
			for second := range edits {
				setFinished(finished.before)
				before := change(func(r *backupState) error { r.push(&job{ID: first + second}); return nil })
				ops, err := b.decide(ctx, edits[first])
				testkit.Must(t, err)
				setFinished(finished.after)
				wrote := change(edits[second]) != before
				if wrote != (second == "the ledger" || !finished.after) {
					t.Errorf("%s: a change of %s has written the ledger: %t", name, second, wrote)
				}
				if err := records.Commit(ctx, state, ops...); !errors.Is(err, consensus.ErrConflict) {
					t.Errorf("%s: a change of %s after one of %s: got %v", name, first, second, err)
				}
			}
		}
	}
}
