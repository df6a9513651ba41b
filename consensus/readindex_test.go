package consensus

import (
	"path/filepath"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// A follower may apply a change before its leader does. Once a read has seen the change there, all
// later reads must wait for it, although it is not acknowledged yet.
func TestReadsDoNotGoBack(t *testing.T) {
	tc := openPeersOn(t, testHosts(t, 3), func(o *Options) { o.Heartbeat = steadyHeartbeat })
	pauses := make(map[peer.ID]*sync.RWMutex)
	for _, m := range tc.peers {
		pauses[m.id] = reopenWithPause(t, m)
	}
	testkit.Must(t, tc.peers[0].Bootstrap(tc.ids()))
	tc.awaitReady()
	leader, followers := tc.leader()
	ctx := limit(t)

	var writer sync.WaitGroup
	defer writer.Wait()
	pauses[leader.id].Lock()
	defer pauses[leader.id].Unlock()
	writer.Go(func() {
		if _, err := leader.Commit(ctx, CommitOptions{}, pinset.SetValueOp("name/a", nil)); err != nil {
			t.Error(err)
		}
	})
	var seen uint64
	eventually(t, func() bool {
		values, err := followers[0].Values(ctx, "name/")
		testkit.Must(t, err)
		if len(values) > 0 {
			seen = values[0].Revision
		}
		return seen != 0
	})
	if leader.machine.Applied() >= seen {
		t.Fatal("the leader is not paused")
	}
	for role, reader := range map[string]*member{"leader": leader, "other follower": followers[1]} {
		read, err := leader.reads.readIndexAsLeader(ctx, reader.id, 0)
		if err != nil || read.index < seen {
			t.Errorf("the %s waits for entry %d, want %d: %v", role, read.index, seen, err)
		}
	}
}

// reopenWithPause restarts a member. While the result is locked, the member cannot finish applying
// a change of a name, which it records in the file "committed".
func reopenWithPause(t *testing.T, m *member) *sync.RWMutex {
	t.Helper()
	m.stop()
	pause, on := new(sync.RWMutex), onDisk()
	on.fs = errorfs.Wrap(on.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if filepath.Base(op.Path) == "committed" {
			pause.RLock()
			defer pause.RUnlock()
		}
		return nil
	}))
	c, err := open(m.opts.defaults(), on)
	testkit.Must(t, err)
	m.Consensus, m.down = c, false
	return pause
}
