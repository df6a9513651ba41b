package raftguard

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/syncs"
)

// Upstream: followers learn of a commit only with the next append, because raft's heartbeats carry
// no commit index. The replicate loop of an idle leader sends that append after its CommitTimeout.
// A commit notice tells the followers immediately. It is an empty append, so it needs no sync.
//
// A notice follows the last entry that the follower has acknowledged, and commits nothing beyond
// that entry. raft does not see it, and a lost one only costs time.

// followerTracker tracks the state of each follower, as seen from the leader's appends.
type followerTracker struct {
	heartbeat time.Duration // Options.Heartbeat
	proposing atomic.Int64  // the proposals in progress, see BeginProposal

	mu         sync.Mutex
	followers  map[raft.ServerID]*follower
	early      map[raft.ServerID]*sentAppend  // the early appends that raft has yet to make
	snapshots  map[raft.ServerID]sentSnapshot // the latest snapshot for each member
	releasedAt time.Time                      // the last call of ReleaseHeartbeats
	released   syncs.Broadcast                // releases the heartbeats that are held back
}

// follower records the leader's last successful append to one member.
type follower struct {
	target raft.ServerAddress
	// commitNotice is an empty append after the member's last acknowledged entry. It has the commit
	// index that the member knows.
	commitNotice raft.AppendEntriesRequest
	unreachable  bool // the last append to the member got no response
	// replied is when the member last responded to an append or a heartbeat.
	replied time.Time
	// confirmed is the commit index of raft's last successful append, and confirmedAt is when the
	// member acknowledged it. confirmedAt is zero if the member may have restarted since.
	confirmed   uint64
	confirmedAt time.Time
}

// isHeartbeat reports whether an append carries no information about the log.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0
}

// recordContact records whether a call has reached a member. After a failure the member may have
// restarted, and forgotten the commit index.
func (t *followerTracker) recordContact(id raft.ServerID, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.followers[id]; f != nil {
		f.unreachable = !ok
		if f.unreachable {
			f.commitNotice.LeaderCommitIndex = 0
			f.confirmedAt = time.Time{}
		} else {
			f.replied = time.Now()
		}
	}
}

// recordAck records a successful append.
func (t *followerTracker) recordAck(id raft.ServerID, target raft.ServerAddress,
	req raft.AppendEntriesRequest) {
	if last := len(req.Entries) - 1; last >= 0 {
		req.PrevLogEntry, req.PrevLogTerm = req.Entries[last].Index, req.Entries[last].Term
	}
	req.Entries = nil
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry)
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	t.followers[id] = &follower{target: target, commitNotice: req, replied: now,
		confirmed: req.LeaderCommitIndex, confirmedAt: now}
}

// LastAcknowledged returns the last entry that a member has acknowledged in a term, or 0.
func (g *Guard) LastAcknowledged(id raft.ServerID, term uint64) uint64 {
	t := &g.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.followers[id]; f != nil && f.commitNotice.Term == term {
		return f.commitNotice.PrevLogEntry
	}
	return 0
}

// BeginProposal holds commit notices back until EndProposal, because the appends for the proposal
// carry the commit index.
func (g *Guard) BeginProposal() { g.tracker.proposing.Add(1) }

// EndProposal ends a BeginProposal, and calls AnnounceCommit.
func (g *Guard) EndProposal() {
	g.tracker.proposing.Add(-1)
	g.AnnounceCommit()
}

// AnnounceCommit sends a commit notice to each follower that has not yet learned that its entries
// are committed. It does not wait for the responses. It must not run during or after Close.
func (g *Guard) AnnounceCommit() {
	n := &g.tracker
	if n.proposing.Load() > 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	// Read the commit index before the term. If a follower's last append has that term, no other
	// leader has taken over in between, so the index is valid for that follower's log.
	commit := g.raft.CommitIndex()
	term := g.raft.CurrentTerm()
	for id, f := range n.followers {
		known := min(commit, f.commitNotice.PrevLogEntry)
		if f.unreachable || f.commitNotice.Term != term || known <= f.commitNotice.LeaderCommitIndex {
			continue
		}
		f.commitNotice.LeaderCommitIndex = known
		notice := f.commitNotice
		g.serving.Go(func() {
			syncs.GrowStack()
			_ = g.NetworkTransport.AppendEntries(id, f.target, &notice, new(raft.AppendEntriesResponse))
		})
	}
}
