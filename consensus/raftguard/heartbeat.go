package raftguard

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/syncs"
)

// Upstream: an idle raft leader sends each follower about seven heartbeats and three empty appends
// per Heartbeat, each at a random time. Every message wakes both processes. raft's options cannot
// reduce them: the heartbeats follow from the election timeout, and the timer of the empty appends
// also retries failed ones.
//
// The leader therefore holds heartbeats back until the next *tick*, which all followers share, and
// acknowledges an empty append itself if it has no news. The followers' timeouts stay the same, so
// they notice a lost leader no later.

const (
	// TicksPerHeartbeat is the number of ticks per Heartbeat. A tick is as long as raft's own longest
	// pause between heartbeats. With a longer one, a shorter stall would make the leader step down.
	TicksPerHeartbeat = 5
	// repeatBeats is after how many Heartbeats an empty append is sent although it has no news.
	repeatBeats = 5
)

// holdHeartbeat delays a heartbeat until the first tick after the member's last response. It
// returns immediately for any other append.
func (t *followerTracker) holdHeartbeat(id raft.ServerID, req *raft.AppendEntriesRequest) {
	if !isHeartbeat(req) {
		return
	}
	released := t.released.Next()
	if wait := t.untilTick(id, req.Term); wait > 0 {
		syncs.Await(context.Background(), released, wait)
	}
}

// untilTick returns how long a heartbeat of the given term can wait. It cannot wait if the member
// is not known to follow, or if ReleaseHeartbeats was called within the last Heartbeat.
func (t *followerTracker) untilTick(id raft.ServerID, term uint64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.followers[id]
	if f == nil || f.unreachable || f.commitNotice.Term != term ||
		time.Since(t.releasedAt) < t.heartbeat {
		return 0
	}
	tick := t.heartbeat / TicksPerHeartbeat
	return tick - f.replied.Sub(f.replied.Truncate(tick)) - time.Since(f.replied)
}

// ReleaseHeartbeats releases the heartbeats that are held back, and holds none back for one
// Heartbeat. Call it before waiting for responses to heartbeats.
func (g *Guard) ReleaseHeartbeats() {
	t := &g.tracker
	t.mu.Lock()
	t.releasedAt = time.Now()
	t.mu.Unlock()
	t.released.Wake()
}

// isRedundant reports whether an append need not be sent, because the member has acknowledged the
// same state. raft counts the append as contact with the member, so that member must have responded
// within the last tick. An isolated leader thus still steps down before another one is elected.
func (t *followerTracker) isRedundant(id raft.ServerID, req *raft.AppendEntriesRequest) bool {
	if len(req.Entries) > 0 || isHeartbeat(req) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.followers[id]
	return f != nil && f.commitNotice.Term == req.Term &&
		f.commitNotice.PrevLogEntry == req.PrevLogEntry &&
		f.confirmed == req.LeaderCommitIndex && time.Since(f.replied) < t.heartbeat/TicksPerHeartbeat &&
		time.Since(f.confirmedAt) < repeatBeats*t.heartbeat
}
