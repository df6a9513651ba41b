package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A peer whose log takes no entries has all committed ones at first, so it can win an election. It
// must leave the next ones to the others, whatever its rank among the candidates.
func TestFullDiskLeavesTheLeadToOthers(t *testing.T) {
	for name, row := range map[string]struct {
		peers  int
		wins   int64 // before it knows that its disk is full
		strike func(t *testing.T, w *world, p *simPeer)
	}{
		"leader of three": {3, 0, fillLeader},
		"leader of five":  {5, 0, fillLeader},
		"leader and a follower": {5, 0, func(t *testing.T, w *world, p *simPeer) {
			fillLeader(t, w, p)
			w.others(p)[0].disk.SetFull(true)
		}},
		"follower of a leader that stops": {5, 1, func(t *testing.T, w *world, p *simPeer) {
			leader := w.others(p)[0]
			w.elect(t, leader)
			p.disk.SetFull(true)
			leader.stop(false)
		}},
	} {
		for rank := range row.peers {
			t.Run(fmt.Sprint(name, "/", rank), func(t *testing.T) {
				inWorld(t, row.peers, func(t *testing.T, w *world) {
					full := w.peers[rank]
					row.strike(t, w, full)
					wins := full.countWins()
					w.commitSome(t, w.others(full)[1], 3)
					if n := wins.Load(); n > row.wins {
						t.Errorf("the full peer has won %d elections, want at most %d", n, row.wins)
					}
				})
			})
		}
	}
}

// A peer that had a full disk campaigns again, because it may be the only one that can win.
func TestOnceFullDiskLeadsAgain(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		full, behind, gone := w.peers[0], w.peers[1], w.peers[2]
		w.elect(t, full)
		behind.stop(false)
		w.commitSome(t, full, 3)
		full.disk.SetFull(true)
		gone.stop(false)
		if err := full.up().raft.Barrier(0).Error(); err == nil {
			t.Fatal("the full disk has taken an entry")
		}
		full.disk.SetFull(false)
		w.startAgain(behind)
		w.commitSome(t, behind, 1)
	})
}

func fillLeader(t *testing.T, w *world, p *simPeer) {
	w.elect(t, p)
	p.disk.SetFull(true)
}

// inWorld runs a script on a simulated cluster, heals it, and checks that its peers are equal.
func inWorld(t *testing.T, peers int, script func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w, err := newWorld(1, peers, simSabotage{}, func(o *Options) {
			o.CommitTimeout = 20 * time.Second
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			w.finish()
			if err := errors.Join(w.faults...); err != nil {
				t.Error(err)
			}
		}()
		w.commitSome(t, w.peers[0], 1)
		script(t, w)
	})
}

// handOverTo makes a peer the leader, and commits an entry through it.
func (w *world) handOverTo(t *testing.T, p *simPeer) {
	t.Helper()
	if leader := w.leader(); leader != p {
		id := p.id.String()
		transfer := leader.up().raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id))
		if err := transfer.Error(); err != nil {
			t.Fatal(err)
		}
	}
	w.commitSome(t, p, 1)
}

// elect makes a peer the leader, and waits until all peers have its entries.
func (w *world) elect(t *testing.T, p *simPeer) {
	t.Helper()
	w.handOverTo(t, p)
	time.Sleep(w.opts.Heartbeat) // in virtual time
	if w.leader() != p {
		t.Fatalf("%s does not lead", p.id)
	}
}

// countWins counts the elections that the peer wins from now on.
func (p *simPeer) countWins() *atomic.Int64 {
	wins := new(atomic.Int64)
	p.up().raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, ok := o.Data.(raft.RaftState); ok && state == raft.Leader {
			wins.Add(1)
		}
		return false
	}))
	return wins
}
