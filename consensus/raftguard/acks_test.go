package raftguard

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestMajorityCountsOnlyLaterRequests(t *testing.T) {
	servers := []raft.Server{{ID: "self"}, {ID: "a"}, {ID: "b"},
		{ID: "learner", Suffrage: raft.Nonvoter}}
	r := newLeaderAcks()
	early := r.nextSeq()
	since := r.nextSeq()
	majority := func() bool { return r.majority(servers, 3, since, "self") }
	for _, step := range []struct {
		name string
		do   func()
		want bool
	}{
		{"nobody", func() {}, false},
		{"an answer to an earlier question", func() { r.ack("a", 3, early) }, false},
		{"another early one", func() { r.ack("b", 3, early) }, false},
		{"of an earlier term", func() { r.ack("a", 2, r.nextSeq()) }, false},
		{"from a nonvoter", func() { r.ack("learner", 3, r.nextSeq()) }, false},
		{"an answer", func() { r.ack("a", 3, r.nextSeq()) }, true},
		{"a late answer to an earlier question", func() { r.ack("a", 3, early) }, true},
		{"of the next term", func() { r.ack("a", 4, r.nextSeq()) }, false},
	} {
		if step.do(); majority() != step.want {
			t.Errorf("%s: %t, want %t", step.name, !step.want, step.want)
		}
	}
	if !r.majority(servers[:1], 3, since, "self") {
		t.Error("a cluster of one needs no answer")
	}
	if r.majority(servers[1:3], 3, since, "self") {
		t.Error("a nonvoter counts itself")
	}
}
