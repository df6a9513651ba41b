package consensus

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit/sim"
)

// A barrier that waits behind another one ends at its own timeout, not after a second round.
func TestQueuedBarrierKeepsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 * time.Second
		m := openPeersOn(t, simulatedHosts(t, 1), func(o *Options) { o.CommitTimeout = limit }).peers[0]
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for range 2 { // the second ones wait behind running rounds
					began := time.Now()
					if err := m.Barrier(t.Context()); !errors.Is(err, ErrNoLeader) {
						t.Errorf("barrier: %v", err)
					}
					if took := time.Since(began); took > limit*3/2 {
						t.Errorf("a barrier took %s", took)
					}
				}
			})
		}
		all.Wait()
	})
}

// A caller with a shorter timeout learns the cause too.
func TestBarrierReportsMissingLeader(t *testing.T) {
	m := openPeers(t, 1, func(*Options) {}).peers[0]
	ctx, cancel := context.WithTimeout(AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	if err := m.Barrier(ctx); !errors.Is(err, ErrNoLeader) ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("barrier: %v", err)
	}
}

// A leader that reaches nobody returns a read index only if it and the asking voter are a majority
// in its term.
func TestAskingVoterConfirmsTheLeader(t *testing.T) {
	for name, row := range map[string]struct {
		voters    int
		asking    string
		termAhead int // of the leader's
		want      error
	}{
		"a follower":          {3, "follower", 0, nil},
		"in an earlier term":  {3, "follower", -1, errNotLeader},
		"in a later term":     {3, "follower", 1, errNotLeader},
		"the leader itself":   {3, "leader", 0, errNotLeader},
		"a peer without vote": {3, "stranger", 0, errNotLeader},
		"two of five":         {5, "follower", 0, errNotLeader},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, row.voters, func(t *testing.T, w *world) {
				leader := w.peers[0]
				w.elect(t, leader)
				if err := leader.up().Barrier(t.Context()); err != nil {
					t.Fatal(err)
				}
				for _, p := range w.peers[1:] {
					defer w.net.SetLink(leader.id, p.id, w.net.GetLink(leader.id, p.id))
					w.net.SetLink(leader.id, p.id, sim.Link{Blocked: true})
				}
				asking := map[string]peer.ID{"leader": leader.id, "follower": w.peers[1].id,
					"stranger": testPeer(99)}[row.asking]
				term := uint64(int64(leader.up().raft.CurrentTerm()) + int64(row.termAhead))
				if _, err := leader.up().readIndexAsLeader(t.Context(), asking, term); err != row.want {
					t.Errorf("got %v, want %v", err, row.want)
				}
			})
		})
	}
}
