package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// idleCluster returns three peers in virtual time, with a Heartbeat of one second.
func idleCluster(t *testing.T) (leader *member, followers []*member) {
	t.Helper()
	tc := startClusterOn(t, simulatedHosts(t, 3), func(o *Options) { o.Heartbeat = time.Second })
	leader, followers = tc.leader()
	mustCommit(t, leader, pinset.PinOp(pintest.Plain(1)))
	time.Sleep(2 * time.Second)
	return leader, followers
}

// An idle leader sends few messages, and stays the leader.
func TestIdleLeaderIsQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 60
		leader, followers := idleCluster(t)
		term, first := leader.raft.CurrentTerm(), leader.guard.NextSeq()
		time.Sleep(seconds * time.Second)
		sent := float64(leader.guard.NextSeq()-first) / seconds / float64(len(followers))
		if want := float64(raftguard.TicksPerHeartbeat); sent < want || sent > want+0.5 {
			t.Errorf("%.1f messages a second to each follower, want about %.0f", sent, want)
		}
		if !leader.Leads() || leader.raft.CurrentTerm() != term {
			t.Error("the idle leader was deposed")
		}
	})
}

// No read waits for a tick, at whichever moment between two ticks it begins.
func TestReadsReleaseHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _ := idleCluster(t)
		for range 25 {
			time.Sleep(2*time.Second + 10*time.Millisecond)
			began := time.Now()
			testkit.Must(t, leader.Barrier(limit(t)))
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("a read took %s", took)
			}
		}
	})
}

// A follower that restarts in an idle cluster does not wait for one of the rare repetitions.
func TestRestartInIdleCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, followers := idleCluster(t)
		for range 5 {
			time.Sleep(time.Second)
			followers[0].stop()
			followers[0].start()
			began := time.Now()
			<-followers[0].Ready(t.Context())
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("the follower was ready after %s", took)
			}
		}
	})
}
