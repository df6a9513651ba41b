package raftguard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// The leader sends each append that may tell a member something, or may show that it is gone.
func TestOnlyRepetitionsAreNotSent(t *testing.T) {
	type request = raft.AppendEntriesRequest
	later := func(d time.Duration, replies bool) func(*followerTracker, *request) {
		return func(n *followerTracker, _ *request) {
			if time.Sleep(d); replies {
				n.recordContact("member", true)
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*followerTracker, *request)
		sent   bool
	}{
		"the same again":             {later(time.Second, true), false},
		"the same after a long time": {later(repeatBeats*time.Second, true), true},
		"a heartbeat is overdue":     {later(time.Second/TicksPerHeartbeat, false), true},
		"a heartbeat":                {func(_ *followerTracker, r *request) { *r = request{Term: 2} }, true},
		"an entry": {func(_ *followerTracker, r *request) {
			r.Entries = []*raft.Log{{}}
		}, true},
		"another term":     {func(_ *followerTracker, r *request) { r.Term++ }, true},
		"another position": {func(_ *followerTracker, r *request) { r.PrevLogEntry-- }, true},
		"a commit whose notice may be lost": {func(n *followerTracker, r *request) {
			r.LeaderCommitIndex++
			n.followers["member"].commitNotice.LeaderCommitIndex++
		}, true},
		"the member may have restarted": {func(n *followerTracker, _ *request) {
			n.recordContact("member", false)
			n.recordContact("member", true)
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &followerTracker{heartbeat: time.Second, followers: make(map[raft.ServerID]*follower)}
			req := request{Term: 2, PrevLogEntry: 9, PrevLogTerm: 2, LeaderCommitIndex: 8}
			n.recordAck("member", "address", req)
			c.change(n, &req)
			if sent := !n.isRedundant("member", &req); sent != c.sent {
				t.Errorf("%s: sent is %v", name, sent)
			}
		})
	}
}
