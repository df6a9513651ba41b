package raftguard

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// leaderAcks records when each voter last acknowledged this peer as the leader of a term. It orders
// this peer's appends by sequence number instead of by time.
//
// Upstream: raft's VerifyLeader also counts responses to heartbeats sent long before the call. A
// leader that was frozen finds such responses waiting, and believes that it is still the leader.
type leaderAcks struct {
	mu    sync.Mutex
	seq   uint64 // sequence number of the latest append
	acked map[raft.ServerID]ack
}

type ack struct{ term, seq uint64 }

func newLeaderAcks() *leaderAcks { return &leaderAcks{acked: make(map[raft.ServerID]ack)} }

// nextSeq returns the sequence number for a new append.
func (a *leaderAcks) nextSeq() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seq++
	return a.seq
}

// ack records that a server, as a follower in term, acknowledged the append numbered seq.
func (a *leaderAcks) ack(id raft.ServerID, term, seq uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.acked[id]; term > last.term || term == last.term && seq > last.seq {
		a.acked[id] = ack{term, seq}
	}
}

// majority reports whether a majority of the voters have acknowledged an append of the given term
// with a sequence number above since. The voters in inTerm count without an acknowledgement.
func (a *leaderAcks) majority(servers []raft.Server, term, since uint64,
	inTerm ...raft.ServerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters, agreed := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		last := a.acked[s.ID]
		if slices.Contains(inTerm, s.ID) || last.term == term && last.seq > since {
			agreed++
		}
	}
	return agreed > voters/2
}

// NextSeq returns a number above those of all appends so far, for MajorityAcknowledged.
func (g *Guard) NextSeq() uint64 { return g.acks.nextSeq() }

// MajorityAcknowledged reports whether a majority of the voters have acknowledged an append of the
// given term that was sent after NextSeq returned since. The voters in inTerm count without one.
func (g *Guard) MajorityAcknowledged(servers []raft.Server, term, since uint64,
	inTerm ...raft.ServerID) bool {
	return g.acks.majority(servers, term, since, inTerm...)
}
