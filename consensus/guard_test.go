package consensus

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A follower has an entry of a deposed leader. The new leader's commit index covers that position,
// but its append ends before it, as it does when raft has waited between reading the two.
func TestFollowerCommitsOnlyConfirmedEntries(t *testing.T) {
	m := openPeers(t, 1, func(*Options) {}).peers[0]
	send := func(req raft.AppendEntriesRequest) {
		t.Helper()
		req.ProtocolVersion = raft.ProtocolVersionMax
		replies := make(chan raft.RPCResponse, 1)
		m.guard.Receive(raft.RPC{Command: &req, RespChan: replies})
		if a := <-replies; a.Error != nil || !a.Response.(*raft.AppendEntriesResponse).Success {
			t.Fatalf("the append was refused: %+v", a)
		}
	}
	send(raft.AppendEntriesRequest{Term: 2, Entries: []*raft.Log{
		{Index: 1, Term: 2, Type: raft.LogNoop}, {Index: 2, Term: 2, Type: raft.LogNoop}}})
	send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 2, LeaderCommitIndex: 2})
	if got := m.raft.CommitIndex(); got != 1 {
		t.Fatalf("the commit index is %d, want 1", got)
	}
	send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 2, LeaderCommitIndex: 2,
		Entries: []*raft.Log{{Index: 2, Term: 3, Type: raft.LogNoop}}})
	if got := m.raft.CommitIndex(); got != 2 {
		t.Errorf("the commit index is %d, want 2", got)
	}
}
