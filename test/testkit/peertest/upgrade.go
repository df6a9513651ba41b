package peertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// Upgrade says whether the upgrade is finished while a change races with another one.
type Upgrade struct {
	Name          string
	Before, After bool // when the first change is decided, and when the second one is
}

// Upgrades returns all states of an upgrade.
func Upgrades() []Upgrade {
	return []Upgrade{{"unfinished", false, false}, {"finishing", false, true}, {"finished", true, true}}
}

// AwaitFinish waits until a new cluster has finished its upgrade by itself.
func AwaitFinish(t testing.TB, s records.State) {
	t.Helper()
	testkit.Eventually(t, time.Minute, "the new cluster is finished",
		func() bool { return capability.Finished(t.Context(), s, capability.Current) })
}

// SetFinished finishes the upgrade, or makes it unfinished. A real peer needs AwaitFinish first.
func SetFinished(t testing.TB, s records.State, finished bool) {
	t.Helper()
	ctx := consensus.AsOperator(t.Context())
	var err error
	switch {
	case finished:
		err = capability.Finish(ctx, s, capability.Current, time.Now(),
			func(context.Context) error { return nil })
		if err == nil {
			err = s.Barrier(ctx)
		}
	case capability.Finished(ctx, s, capability.Current):
		err = records.Commit(ctx, s, pinset.SetValueOp(consensus.FinishKey,
			fmt.Appendf(nil, `{"version": 1, "capability": %d}`, capability.Previous)))
	}
	if err != nil {
		t.Fatalf("set the state of the upgrade: %v", err)
	}
}
