package raftguard

import (
	"io"

	"github.com/hashicorp/raft"
)

const (
	// MaxAppendEntries is the number of entries that one append may carry.
	MaxAppendEntries = 512
	// MaxAppendBytes is the size above which an append of several entries is sent in parts.
	MaxAppendBytes = 1 << 20
)

// InstallSnapshot implements raft.Transport. It records the snapshot, so that the compactor retains
// the entries that the member needs next.
func (g *Guard) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	g.tracker.recordSnapshot(id, sentSnapshot{index: req.LastLogIndex, leaderTerm: req.Term})
	return g.NetworkTransport.InstallSnapshot(id, target, req, resp, data)
}

// sentSnapshot is a snapshot that the leader has begun to send to a member.
type sentSnapshot struct{ index, leaderTerm uint64 }

func (t *followerTracker) recordSnapshot(id raft.ServerID, s sentSnapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.snapshots[id] = s
}

// Reached returns the last entry that a member has acknowledged in a term, or is getting with a
// snapshot. It returns 0 if there is none.
func (g *Guard) Reached(id raft.ServerID, term uint64) uint64 {
	acknowledged := g.LastAcknowledged(id, term)
	t := &g.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.snapshots[id]; s.leaderTerm == term {
		return max(acknowledged, s.index)
	}
	return acknowledged
}

// appendInParts sends a large append as several that have at most MaxAppendBytes, or one entry. It
// stops at the first part that fails, and returns that part's response.
//
// Upstream: raft limits an append only by its number of entries. A member that catches up on large
// entries would exceed the transport's timeout, and queue 128 such appends in memory.
func appendInParts(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
	send func(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error) error {
	rest := *req
	for {
		n := entriesOfPart(rest.Entries)
		if n == len(rest.Entries) {
			return send(&rest, resp)
		}
		part, last := rest, rest.Entries[n-1]
		part.Entries = rest.Entries[:n]
		part.LeaderCommitIndex = min(rest.LeaderCommitIndex, last.Index)
		if err := send(&part, resp); err != nil || !resp.Success {
			return err
		}
		*resp = raft.AppendEntriesResponse{}
		rest.PrevLogEntry, rest.PrevLogTerm, rest.Entries = last.Index, last.Term, rest.Entries[n:]
	}
}

// entriesOfPart returns how many of the first entries fit into one part of an append.
func entriesOfPart(entries []*raft.Log) int {
	bytes := 0
	for i, e := range entries {
		if bytes += len(e.Data); bytes > MaxAppendBytes && i > 0 {
			return i
		}
	}
	return len(entries)
}
