package consensus

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// A peer that joins a running cluster first catches up without a vote, then gets one.
func TestNewMemberVotesOnceCaughtUp(t *testing.T) {
	t.Parallel()
	tc := openPeers(t, 4, func(o *Options) { o.Stabilization = 500 * time.Millisecond })
	founders := tc.ids()[:3]
	testkit.Must(t, tc.peers[0].Bootstrap(founders))
	for n := range 200 {
		mustCommit(t, tc.peers[n%3], pinset.PinOp(pintest.Plain(n)))
	}
	joiner := tc.peers[3]
	testkit.Must(t, tc.peers[1].AddPeer(limit(t), joiner.id))
	if joiner.Status().Voter {
		t.Error("the new member votes before it has caught up")
	}
	<-joiner.Ready(t.Context())
	eventually(t, func() bool { return joiner.Status().Voter })
	if n := len(pintest.List(t, joiner.Local())); n != 200 {
		t.Errorf("the new voter has %d pins, want 200", n)
	}
	tc.check()
}

// A member that stays away longer than the grace period is removed, but only while enough voters
// remain.
func TestDeadMemberIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const grace = 1500 * time.Millisecond
		tc := startClusterOn(t, simulatedHosts(t, 4), func(o *Options) {
			o.Stabilization, o.DeadAfter = 500*time.Millisecond, grace
		})
		members := func() []peer.ID {
			ids, err := tc.up()[0].RaftConfig.Peers(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return ids
		}
		_, followers := tc.leader()
		first, second := followers[0], followers[1]
		began := time.Now()
		first.stop()
		eventually(t, func() bool { return !slices.Contains(members(), first.id) })
		if took := time.Since(began); took < grace-tc.peers[0].opts.Heartbeat {
			t.Errorf("removed after %s, before the grace period of %s was over", took, grace)
		}

		second.stop() // now two of three are up: the third may come back
		mustCommit(t, tc.up()[0], pinset.PinOp(pintest.Plain(1)))
		deadline := time.After(2 * grace)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if !slices.Contains(members(), second.id) {
					t.Fatal("a member was removed although only two voters remain")
				}
				continue
			case <-deadline:
			}
			break
		}
		second.start()
		<-second.Ready(t.Context())
		tc.check()
	})
}

// A new member whose snapshot covers the whole log gets a vote without a further write.
func TestNewMemberVotesAfterOnlyASnapshot(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		disk, err := sim.NewDisk(simDir + "/" + stateDir)
		if err != nil {
			t.Fatal(err)
		}
		joiner := &simPeer{w: w, id: pintest.Peer(2), disk: disk, turn: make(chan struct{}, 1)}
		leader := w.leader()
		testkit.Must(t, leader.up().AddPeer(limit(t), joiner.id))
		w.commitSome(t, leader, int(w.opts.TrailingEntries)+1)
		testkit.Must(t, compactNow(leader.up().Consensus))
		w.peers = append(w.peers, joiner)
		w.healNetwork()
		w.startAgain(joiner)
		eventually(t, func() bool { return joiner.up().Applied() == leader.up().Applied() })
		if n := len(disk.Entries()); n > 0 {
			t.Fatalf("the new member got %d entries, want only a snapshot", n)
		}
		testkit.Eventually(t, simRecovery, "the new member votes", joiner.up().RaftConfig.isVoter)
	})
}
