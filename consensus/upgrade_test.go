package consensus

import (
	"context"
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
)

func TestRequirementsWaitForTheFinish(t *testing.T) {
	_, followers := startCluster(t, 3, nil).leader()
	m, ctx := followers[0], limit(t)
	guard := mustCommit(t, m, pinset.SetValueOp("space/guard", nil)).Index
	requirement, before := pinset.RequireOp("space/guard", guard), m.Applied()
	brief, cancel := context.WithTimeout(ctx, 5*finishPoll)
	defer cancel()
	_, err := m.Commit(brief, CommitOptions{Atomic: true}, requirement)
	if !errors.Is(err, ErrUnfinishedUpgrade) || m.Applied() != before {
		t.Fatalf("before the finish: got %v, and entry %d after %d", err, m.Applied(), before)
	}
	mustCommit(t, m, pinset.SetValueOp(FinishKey, nil))
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); errors.Join(err,
		done.Err()) != nil {
		t.Fatalf("after the finish: got %v, %v", done.Errs, err)
	}
	mustCommit(t, m, pinset.SetValueOp("space/guard", nil))
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); !errors.Is(done.Err(),
		ErrConflict) {
		t.Errorf("an outdated requirement: got %v, %v", done.Errs, err)
	}
}
