package consensus

import (
	"context"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A commit waits for the leader's sync and for one follower's, but not for both in series. The
// times are virtual.
func TestLogsAreSyncedAtTheSameTime(t *testing.T) {
	const slow = 100 * time.Millisecond
	for name, delay := range map[string]struct{ leader, followers time.Duration }{
		"all disks are slow":            {slow, slow},
		"the leader's disk is slow":     {slow, 0},
		"the followers' disks are slow": {0, slow},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				leader := w.leader()
				w.elect(t, leader)
				leader.disk.SetDelay(delay.leader)
				for _, p := range w.others(leader) {
					p.disk.SetDelay(delay.followers)
				}
				for range 5 {
					time.Sleep(2 * slow) // the slower follower has the last entry then
					began := time.Now()
					w.commitSome(t, leader, 1)
					if took := time.Since(began); took < slow || took > slow*3/2 {
						t.Errorf("a commit took %s, want one sync of %s", took, slow)
					}
				}
			})
		})
	}
}

// The followers may get an entry that the leader then fails to store. Its call takes effect once.
func TestEntryThatOnlyTheFollowersHave(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		leader := w.leader()
		w.elect(t, leader)
		leader.disk.SetFull(true)
		defer leader.disk.SetFull(false)
		ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 15*time.Second)
		defer cancel()
		// A second application of this operation would fail with a conflict.
		done, err := w.others(leader)[0].up().Commit(ctx, CommitOptions{},
			pinset.PinOp(pintest.Plain(1)).IfRevision(0))
		if err != nil || done.Err() != nil {
			t.Fatalf("commit: %v, %v", err, done.Errs)
		}
		if next := leader.disk.End().Index + 1; done.Index != next {
			t.Errorf("the call is in entry %d, want the early one, %d", done.Index, next)
		}
	})
}

// A removed member gets no later entry, even if it has all earlier ones and is still connected.
func TestRemovedMemberGetsNoEarlyAppend(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		leader := w.leader()
		w.elect(t, leader)
		removed := w.others(leader)[0]
		testkit.Must(t, leader.up().RmPeer(limit(t), removed.up().id))
		time.Sleep(time.Second)
		removal := leader.disk.End().Index
		w.commitSome(t, leader, 1)
		time.Sleep(time.Second)
		if last := removed.disk.End().Index; last > removal {
			t.Errorf("the member was removed in entry %d, but has entry %d", removal, last)
		}
		if err := leader.up().AddPeer(limit(t), removed.up().id); err != nil { // for the final checks
			t.Fatal(err)
		}
	})
}
