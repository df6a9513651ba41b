package raftguard

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// intercept checks an incoming RPC. It returns true if it has taken care of the response, and false
// if the caller must still pass the RPC to raft.
func (g *Guard) intercept(rpc raft.RPC) bool {
	switch req := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if g.belowFloor(req) {
			g.raiseTerm()
		}
	case *raft.AppendEntriesRequest:
		if err := g.checkAppend(req); err != nil {
			g.halt(err)
			return g.refuse(rpc)
		}
		g.relayAppend(rpc, req)
		return true
	case *raft.InstallSnapshotRequest:
		now := g.raft.CurrentTerm()
		if req.Term < now {
			return false
		}
		if err := g.checkSnapshot(req); err != nil {
			g.halt(err)
			return g.refuse(rpc)
		}
		if !g.covers(req.LastLogIndex, req.LastLogTerm) {
			return false
		}
		// Drain the skipped snapshot, because raft would mistake its bytes for the next call.
		_, err := io.Copy(io.Discard, rpc.Reader)
		if err == nil && req.Term > now {
			// Refuse the snapshot until raft has learned the sender's newer term from the next heartbeat.
			err = errNewTerm
		}
		if err != nil {
			err = fmt.Errorf("skip snapshot of entry %d: %w", req.LastLogIndex, err)
		}
		rpc.Respond(&raft.InstallSnapshotResponse{Term: now, Success: err == nil}, err)
		return true
	}
	return false
}

// relayAppend passes an append to raft and relays the response. On success, this peer's log matches
// the leader's up to the request's last entry.
func (g *Guard) relayAppend(rpc raft.RPC, req *raft.AppendEntriesRequest) {
	if err := g.dropOldLog(); err != nil {
		rpc.Respond(nil, err)
		return
	}
	reach := req.PrevLogEntry + uint64(len(req.Entries))
	g.trim(req)
	resp, err := g.Append(req)
	if err == nil && resp.Success && reach >= g.lastCommitted() {
		g.agreedTerm.Store(req.Term)
	}
	rpc.Respond(resp, err)
}

// trim adjusts a request to this peer's log.
//
// It lowers the commit index to the request's last entry. Upstream: raft's appendEntries bounds
// that index by the end of the follower's log, not of the request. It would thus commit later
// entries of a deposed leader. If this peer is that leader, it may still be writing them.
//
// It also removes the entries that this peer's snapshot covers. The rest then claims to follow
// entry 0, for which appendEntries looks up no previous entry. That is safe, since the leader's
// entries and ours are equal up to the snapshot.
func (g *Guard) trim(req *raft.AppendEntriesRequest) {
	end := req.PrevLogEntry + uint64(len(req.Entries))
	if req.PrevLogEntry >= g.raft.LastIndex() || isHeartbeat(req) {
		req.LeaderCommitIndex = min(req.LeaderCommitIndex, end)
		return
	}
	snapshot := g.installed(g.snapshot())
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, max(snapshot, end))
	var e raft.Log
	if req.PrevLogEntry == 0 || req.PrevLogEntry > snapshot ||
		g.log.GetLog(req.PrevLogEntry, &e) == nil {
		return
	}
	for len(req.Entries) > 0 && req.Entries[0].Index <= snapshot {
		req.Entries = req.Entries[1:]
	}
	req.PrevLogEntry, req.PrevLogTerm = 0, 0
}
