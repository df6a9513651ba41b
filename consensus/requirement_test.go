package consensus

import (
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
)

func TestRequirementThroughAFollower(t *testing.T) {
	_, followers := startCluster(t, 3, nil).leader()
	m, ctx := followers[0], limit(t)
	guard := mustCommit(t, m, pinset.SetValueOp("space/guard", nil)).Index
	requirement := pinset.RequireOp("space/guard", guard)
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); errors.Join(err,
		done.Err()) != nil {
		t.Fatalf("a current requirement: got %v, %v", done.Errs, err)
	}
	mustCommit(t, m, pinset.SetValueOp("space/guard", nil))
	if done, err := m.Commit(ctx, CommitOptions{Atomic: true}, requirement); !errors.Is(done.Err(),
		ErrConflict) {
		t.Errorf("an outdated requirement: got %v, %v", done.Errs, err)
	}
}
