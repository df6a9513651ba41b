package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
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
		term, first := leader.raft.CurrentTerm(), leader.guard.acks.nextSeq()
		time.Sleep(seconds * time.Second)
		sent := float64(leader.guard.acks.nextSeq()-first) / seconds / float64(len(followers))
		if sent < ticksPerHeartbeat || sent > ticksPerHeartbeat+0.5 {
			t.Errorf("%.1f messages a second to each follower, want about %d", sent, ticksPerHeartbeat)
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

// The leader sends each append that may tell a member something, or may show that it is gone.
func TestOnlyRepetitionsAreNotSent(t *testing.T) {
	type request = raft.AppendEntriesRequest
	later := func(d time.Duration, replies bool) func(*followerTracker, *request) {
		return func(n *followerTracker, _ *request) {
			if time.Sleep(d); replies {
				n.recordContact("member", true)
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*followerTracker, *request)
		sent   bool
	}{
		"the same again":             {later(time.Second, true), false},
		"the same after a long time": {later(repeatBeats*time.Second, true), true},
		"a heartbeat is overdue":     {later(time.Second/ticksPerHeartbeat, false), true},
		"a heartbeat":                {func(_ *followerTracker, r *request) { *r = request{Term: 2} }, true},
		"an entry": {func(_ *followerTracker, r *request) {
			r.Entries = []*raft.Log{{}}
		}, true},
		"another term":     {func(_ *followerTracker, r *request) { r.Term++ }, true},
		"another position": {func(_ *followerTracker, r *request) { r.PrevLogEntry-- }, true},
		"a commit whose notice may be lost": {func(n *followerTracker, r *request) {
			r.LeaderCommitIndex++
			n.followers["member"].commitNotice.LeaderCommitIndex++
		}, true},
		"the member may have restarted": {func(n *followerTracker, _ *request) {
			n.recordContact("member", false)
			n.recordContact("member", true)
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &followerTracker{heartbeat: time.Second, followers: make(map[raft.ServerID]*follower)}
			req := request{Term: 2, PrevLogEntry: 9, PrevLogTerm: 2, LeaderCommitIndex: 8}
			n.recordAck("member", "address", req)
			c.change(n, &req)
			if sent := !n.isRedundant("member", &req); sent != c.sent {
				t.Errorf("%s: sent is %v", name, sent)
			}
		})
	}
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
