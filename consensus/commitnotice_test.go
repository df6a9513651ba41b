package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// Followers apply a lone commit long before raft's timer would tell them, and the log gets no entry
// for that.
func TestCommitsAreAnnouncedWithoutEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const heartbeat, commits = 20 * time.Second, 10
		tc := startClusterOn(t, simulatedHosts(t, 3), func(o *Options) { o.Heartbeat = heartbeat })
		leader, followers := tc.leader()
		mustCommit(t, leader, pinset.PinOp(pintest.Plain(commits)))
		first, began := leader.raft.LastIndex(), time.Now()
		for i := range commits {
			done := mustCommit(t, tc.up()[i%3], pinset.PinOp(pintest.Plain(i)))
			for _, f := range followers {
				testkit.Must(t, f.WaitApplied(limit(t), done.Index))
			}
		}
		if took := time.Since(began); took >= heartbeat/4 {
			t.Errorf("%d commits took %s, as long as raft's timer", commits, took)
		}
		if entries := leader.raft.LastIndex() - first; entries != commits {
			t.Errorf("%d commits made %d entries", commits, entries)
		}
	})
}
