package consensus

import (
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// countedLog counts the reads of entries.
type countedLog struct {
	logStore
	reads *atomic.Int64
}

// GetLog implements raft.LogStore.
func (l countedLog) GetLog(index uint64, out *raft.Log) error {
	l.reads.Add(1)
	return l.logStore.GetLog(index, out)
}

// A start reads each entry once, for its checksum.
func TestStartReadsTheLogOnce(t *testing.T) {
	m := startCluster(t, 1, nil).peers[0]
	for _, pins := range []int{50, 200} {
		for i := range pins {
			mustCommit(t, m, pinset.PinOp(pintest.Plain(i)))
		}
		m.stop()
		var reads atomic.Int64
		counted := onDisk()
		counted.openLog = func(o Options, hasSpace func() bool) (logStore, error) {
			l, err := openLog(o, hasSpace)
			return countedLog{l, &reads}, err
		}
		c, err := open(m.opts.defaults(), counted)
		testkit.Must(t, err)
		m.Consensus, m.down = c, false
		mustCommit(t, m, pinset.PinOp(pintest.Plain(0)))
		if n, entries := reads.Load(), int64(m.raft.LastIndex()); n > entries+20 {
			t.Errorf("%d reads for a log of %d entries", n, entries)
		}
	}
}

// The leader's log begins right after its snapshot, and its state is far ahead at the restart. It
// knows the members that were added since, and sends a new one the snapshot and then the log.
func TestResumedLeaderServesNewMembers(t *testing.T) {
	tc := openPeers(t, 3, nil)
	leader := tc.peers[0]
	testkit.Must(t, leader.Bootstrap(tc.ids()[:1]))
	mustCommit(t, leader, pinset.PinOp(pintest.Plain(0)))
	leader.stop()
	testkit.Must(t, Recover(leader.opts.Dir, leader.id, pintest.Logger()))
	leader.start()
	testkit.Must(t, leader.AddPeer(limit(t), tc.peers[1].id))
	for i := range 10 {
		mustCommit(t, leader, pinset.PinOp(pintest.Plain(i)))
	}
	leader.stop()
	leader.start()
	testkit.Must(t, leader.AddPeer(limit(t), tc.peers[2].id))
	tc.awaitReady()
	if ids, err := leader.RaftConfig.Peers(t.Context()); err != nil || !sameIDs(ids, tc.ids()) {
		t.Errorf("members %v, %v, want all three", ids, err)
	}
	tc.check()
	// The first snapshot after a restart needs no new entry.
	follower := tc.peers[1]
	mustCommit(t, follower, pinset.PinOp(pintest.Plain(10)))
	follower.stop()
	follower.start()
	eventually(t, func() bool { return follower.raft.Snapshot().Error() == nil })
}
