package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// compactNow takes a snapshot, and drops the log before the trailing entries. It retains nothing
// for the followers.
func compactNow(c *Consensus) error {
	if err := c.raft.Snapshot().Error(); err != nil {
		return err
	}
	u, err := c.compactor.usage()
	if err != nil {
		return err
	}
	return c.compactor.dropBefore(u, c.compactor.firstTrailing(u))
}

// compacted waits until the logs of all given peers begin after the entry.
func compacted(t *testing.T, entry uint64, peers ...*member) {
	t.Helper()
	eventually(t, func() bool {
		for _, m := range peers {
			if first, err := m.stores.log.FirstIndex(); err != nil || first <= entry {
				return false
			}
		}
		return true
	})
}

// The log is compacted on real files while clients write without a pause. An absent follower and a
// new peer get snapshots, and no acknowledged write is missing on any peer.
func TestCompactionUnderLoad(t *testing.T) {
	tc := openPeers(t, 4, func(o *Options) {
		o.SnapshotEntries, o.TrailingEntries, o.SnapshotInterval = 50, 10, 20*time.Millisecond
		o.SegmentBytes = 8192 // the log serves deleted entries until their file is gone
		o.snapshotWeight = 50 * minEntryWeight
		o.Stabilization = 200 * time.Millisecond
	})
	testkit.Must(t, tc.peers[0].Bootstrap(tc.ids()[:3]))
	for _, m := range tc.peers[:3] {
		<-m.Ready(limit(t))
	}
	leader, late, empty := tc.peers[0], tc.peers[1], tc.peers[3]
	eventually(t, func() bool { return leader.Status().Leader != "" })
	if leader.Status().Leader != leader.id { // the peer that stops must not lead
		for _, m := range tc.peers[1:3] {
			if m.Status().Leader == m.id {
				leader, late = m, tc.peers[0]
			}
		}
	}
	acked := writeUntil(t, leader)

	late.stop()
	gone := leader.Applied()
	compacted(t, gone+100, leader)
	testkit.Must(t, leader.AddPeer(limit(t), empty.id))
	<-empty.Ready(limit(t))
	late.start()
	<-late.Ready(limit(t))
	compacted(t, leader.Applied(), leader)
	eventually(t, func() bool { return empty.Status().Voter })

	total := acked()
	tc.check()
	for _, m := range tc.peers {
		if n := int64(len(pintest.List(t, m.Local()))); n != total {
			t.Errorf("peer %s has %d pins, acknowledged were %d", m.id, n, total)
		}
	}
	t.Logf("%d pins acknowledged while logs were compacted", total)
}

// writeUntil starts four clients that pin one CID after the other through the peer. stop ends them
// and returns the number of acknowledged pins.
func writeUntil(t *testing.T, m *member) (stop func() int64) {
	ctx, cancel := context.WithCancel(limit(t))
	var next, acked atomic.Int64
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for ctx.Err() == nil {
				done, err := m.Commit(context.WithoutCancel(ctx), CommitOptions{},
					pinset.PinOp(pintest.Plain(int(next.Add(1)))))
				if err = errors.Join(err, errors.Join(done.Errs...)); err != nil {
					t.Errorf("a write under compaction: %v", err)
					return
				}
				acked.Add(1)
			}
		})
	}
	return func() int64 {
		cancel()
		clients.Wait()
		return acked.Load()
	}
}
