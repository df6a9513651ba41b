package consensus

import (
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// TestElectionTimes measures how long a cluster with the default timeouts has no leader: after its
// foundation, after a restart of all peers, and after the leader's connections broke. It asserts
// nothing about the times.
func TestElectionTimes(t *testing.T) {
	t.Parallel()
	rounds := testkit.Scaled(1, 3)
	var founded, restarted, killed []time.Duration
	for range rounds {
		tc := openPeers(t, 3, func(o *Options) { o.Heartbeat = 0 })
		begin := time.Now()
		testkit.Must(t, tc.peers[0].Bootstrap(tc.ids()))
		tc.leader()
		founded = append(founded, time.Since(begin))
		mustCommit(t, tc.peers[1], pinset.PinOp(pintest.Plain(1)))
		for _, m := range tc.peers {
			m.stop()
		}
		begin = time.Now()
		for _, m := range tc.peers {
			m.start()
		}
		tc.leader()
		restarted = append(restarted, time.Since(begin))
		tc.awaitReady()
		leader, followers := tc.leader()
		leader.kill()
		begin = time.Now()
		mustCommit(t, followers[0], pinset.PinOp(pintest.Plain(2)))
		killed = append(killed, time.Since(begin))
		for _, m := range tc.peers {
			m.stop()
		}
	}
	for what, d := range map[string][]time.Duration{"foundation": founded, "restart of all": restarted,
		"death of the leader": killed} {
		slices.Sort(d)
		t.Logf("%s: median %v, all %v", what, d[len(d)/2], d)
	}
}

// A disconnected peer that returns does not unseat the leader.
func TestReturningPeersDoNotDisturbTheLeader(t *testing.T) {
	t.Parallel()
	tc := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := tc.leader()
	term := leader.Status().Term
	for range 5 {
		followers[0].stop()
		followers[0].start()
		tc.awaitReady()
		testkit.Must(t, followers[1].host.Network().ClosePeer(leader.id))
		mustCommit(t, followers[0], pinset.PinOp(pintest.Plain(1)))
		// The leader must reach this one again, or the next stop costs it its majority.
		mustCommit(t, followers[1], pinset.PinOp(pintest.Plain(2)))
	}
	if s := leader.Status(); s.State != "Leader" || s.Term != term {
		t.Errorf("the leader of term %d is now %+v", term, s)
	}
}
