package consensus

import (
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
)

func TestRequirementsWaitForTheFinish(t *testing.T) {
	_, followers := startCluster(t, 3, nil).leader()
	m, ctx := followers[0], limit(t)
	guard := mustCommit(t, m, pinset.SetValueOp("space/guard", nil)).Index
	requirement, before := pinset.RequireOp("space/guard", guard), m.Applied()
	if _, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); !errors.Is(err,
		ErrInvalid) ||
		m.Applied() != before || MayRequire(ctx, m) || MayRequireInsteadOf(ctx, m, guard) {
		t.Fatalf("before the finish: got %v, and entry %d after %d", err, m.Applied(), before)
	}
	mustCommit(t, m, pinset.SetValueOp(FinishKey, nil))
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); errors.Join(err,
		done.Err()) != nil {
		t.Fatalf("after the finish: got %v, %v", done.Errs, err)
	}
	if MayRequireInsteadOf(ctx, m, guard) {
		t.Error("a guard from before the finish need not be rewritten")
	}
	guard = mustCommit(t, m, pinset.SetValueOp("space/guard", nil)).Index
	if !MayRequireInsteadOf(ctx, m, guard) {
		t.Error("a guard from after the finish must still be rewritten")
	}
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); !errors.Is(done.Err(),
		ErrConflict) {
		t.Errorf("an outdated requirement: got %v, %v", done.Errs, err)
	}
}
