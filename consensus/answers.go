package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// answers records when each voter last acknowledged this peer as leader of a term. Times are
// numbers of the questions that this peer asked.
//
// raft's VerifyLeader also counts answers to heartbeats sent long before the call. A leader that
// was frozen finds such answers waiting and believes that it still leads.
type answers struct {
	mu    sync.Mutex
	clock uint64 // number of the latest question
	acked map[raft.ServerID]ack
}

type ack struct{ term, asked uint64 }

func newAnswers() *answers { return &answers{acked: make(map[raft.ServerID]ack)} }

// begin returns the number of a new question, larger than all before it.
func (a *answers) begin() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clock++
	return a.clock
}

// ack records that a server, as a follower of term, answered question asked.
func (a *answers) ack(id raft.ServerID, term, asked uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.acked[id]; term > last.term || term == last.term && asked > last.asked {
		a.acked[id] = ack{term, asked}
	}
}

// majority reports whether most voters have answered a question of term asked after since. This
// peer, self, counts as one of them.
func (a *answers) majority(servers []raft.Server, self raft.ServerID, term, since uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters, agreed := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if last := a.acked[s.ID]; s.ID == self || last.term == term && last.asked > since {
			agreed++
		}
	}
	return agreed > voters/2
}
