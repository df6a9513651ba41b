package consensus

import (
	"fmt"
	"sync/atomic"
	"testing"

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
