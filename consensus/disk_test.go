package consensus

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// Peers with too little space refuse operations that make the state grow, hand over the leadership,
// still serve reads, and recover by themselves.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := make(map[string]*atomic.Int64)
		tc := startClusterOn(t, simulatedHosts(t, 3), func(o *Options) {
			n := new(atomic.Int64)
			n.Store(1 << 40)
			free[o.Dir] = n
			o.MinFree = 1000
			o.freeBytes = func(string) (int64, error) { return n.Load(), nil }
		})
		leader, followers := tc.leader()
		mustCommit(t, leader, pinset.PinOp(pintest.Plain(1)), pinset.PinOp(pintest.Plain(2)),
			pinset.PinOp(pintest.Plain(3)))
		set := func(m *member, n int64) {
			t.Helper()
			free[m.opts.Dir].Store(n)
			eventually(t, func() bool { return m.disk.bytesFree.Load() == n })
		}

		// A full follower refuses. The others still accept.
		set(followers[0], 600)
		if _, err := followers[0].Commit(limit(t), CommitOptions{},
			pinset.PinOp(pintest.Plain(9))); !errors.Is(err,
			ErrDiskFull) {
			t.Errorf("pin on a full follower: %v", err)
		}
		mustCommit(t, followers[0], pinset.UnpinOp(pintest.Cid(1)))
		set(followers[0], 0)
		mustCommit(t, followers[0], pinset.SetValueOp(space.Deny+"/a", []byte("taken down")))
		mustCommit(t, leader, pinset.PinOp(pintest.Plain(4)))

		// A full leader hands over to the follower with space.
		set(leader, 400)
		eventually(t, func() bool { return followers[1].Status().State == "Leader" })
		mustCommit(t, followers[1], pinset.PinOp(pintest.Plain(5)))

		// When all are full, only removals and reads work.
		set(followers[1], 600)
		if _, err := followers[1].Commit(limit(t), CommitOptions{},
			pinset.PinOp(pintest.Plain(9))); !errors.Is(err,
			ErrDiskFull) {
			t.Errorf("pin on a full leader: %v", err)
		}
		mustCommit(t, followers[0], pinset.PinOp(pintest.Plain(7)), pinset.UnpinOp(pintest.Cid(2)),
			pinset.SetValueOp(space.Removed+"/a", []byte("for undo")))
		set(leader, 1<<40)
		eventually(t, func() bool { return leader.Status().State == "Leader" })
		set(leader, 600)
		set(followers[0], 1<<40)
		for _, m := range tc.peers {
			pins, err := m.Pins(limit(t))
			if err != nil {
				t.Fatal(err)
			}
			if n, err := pins.Len(authz.AsOperator(t.Context())); n != 4 || err != nil {
				t.Errorf("%d pins, %v, want 4", n, err)
			}
		}
		for _, m := range tc.peers {
			set(m, 1<<40)
		}
		mustCommit(t, leader, pinset.PinOp(pintest.Plain(6)))
	})
}

// A full leader without a successor reports ErrDiskFull to its followers.
func TestFullLeaderReportsItToFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var few atomic.Bool
		var host atomic.Value
		tc := startClusterOn(t, simulatedHosts(t, 3), func(o *Options) {
			dir := o.Dir
			o.freeBytes = func(string) (int64, error) {
				if full := host.Load(); few.Load() && full != nil && full.(string) == dir {
					return 0, nil
				}
				return 1 << 40, nil
			}
		})
		leader, followers := tc.leader()
		host.Store(leader.opts.Dir)
		// The followers claim to have no free space either.
		for _, m := range followers {
			m.disk.bytesFree.Store(0)
		}
		few.Store(true)
		leader.disk.check()
		if _, err := leader.proposer.appendAsLeader([]byte("anything")); !errors.Is(err, ErrDiskFull) {
			t.Errorf("got %v", err)
		}
		few.Store(false)
		for _, m := range tc.peers {
			eventually(t, m.disk.hasSpace)
		}
		mustCommit(t, followers[0], pinset.PinOp(pintest.Plain(1)))
	})
}
