package raftguard

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/syncs"
)

// Upstream: raft's dispatchLogs syncs new entries to the leader's log before it sends them, so a
// commit waits for two syncs in series. An *early append* sends them to the followers while the
// leader syncs. When raft then makes the same append, it gets the early one's response.
//
// That is safe, because raft still counts the leader's copy only after its sync. A leader whose
// write fails steps down, so it never makes another entry with the same index and term.

// sentAppend is an append to one follower, with its outcome.
type sentAppend struct {
	req  raft.AppendEntriesRequest
	seq  uint64        // its sequence number in leaderAcks
	done chan struct{} // closed when resp and err are set; only an early append has it
	resp raft.AppendEntriesResponse
	err  error
}

// send makes the append.
func (g *Guard) send(id raft.ServerID, target raft.ServerAddress, a *sentAppend) {
	a.seq = g.acks.nextSeq()
	a.err = appendInParts(&a.req, &a.resp,
		func(part *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
			return g.NetworkTransport.AppendEntries(id, target, part, resp)
		})
}

// SendEarly starts an early append to each follower that has acknowledged all earlier entries.
// raft's main loop calls it before it stores entries, also on a follower, where it does nothing.
func (g *Guard) SendEarly(entries []*raft.Log) {
	if len(entries) == 0 || len(entries) > MaxAppendEntries || entries[0].Type != raft.LogCommand {
		return
	}
	first, n := entries[0], &g.tracker
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, f := range n.followers {
		// A follower's acknowledgement in the current term shows that this peer is that term's leader.
		if f.unreachable || f.commitNotice.Term != first.Term || first.Term != g.raft.CurrentTerm() ||
			f.commitNotice.PrevLogEntry != first.Index-1 {
			continue
		}
		// A removed member may have acknowledged its own removal, and must get no later entry.
		if !slices.ContainsFunc(Servers(g.raft), func(s raft.Server) bool { return s.ID == id }) {
			continue
		}
		a := &sentAppend{req: f.commitNotice, done: make(chan struct{})}
		a.req.Entries = entries
		a.req.LeaderCommitIndex = g.raft.CommitIndex()
		n.early[id] = a
		g.serving.Go(func() {
			syncs.GrowStack()
			defer close(a.done)
			g.send(id, f.target, a)
		})
	}
}

// sendOnce makes one of raft's appends, unless an early append has carried the same entries.
func (g *Guard) sendOnce(id raft.ServerID, target raft.ServerAddress,
	req *raft.AppendEntriesRequest) *sentAppend {
	if early := g.tracker.takeEarly(id, req); early != nil {
		<-early.done
		if len(early.req.Entries) == len(req.Entries) {
			return early
		}
	}
	a := &sentAppend{req: *req}
	g.send(id, target, a)
	return a
}

// takeEarly returns the early append to a follower if it begins with the same entry as req.
func (t *followerTracker) takeEarly(id raft.ServerID, req *raft.AppendEntriesRequest) *sentAppend {
	if len(req.Entries) == 0 {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.early[id]
	delete(t.early, id)
	if a == nil || a.req.Term != req.Term || a.req.PrevLogEntry != req.PrevLogEntry {
		return nil
	}
	return a
}
