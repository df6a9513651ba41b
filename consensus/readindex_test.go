package consensus

import (
	"errors"
	"path/filepath"
	"runtime/metrics"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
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

// A member without a vote may apply a change before the sole voter does.
func TestSoleVoterWaitsForCommittedChanges(t *testing.T) {
	tc := openPeers(t, 1, func(*Options) {})
	m := tc.peers[0]
	pause := reopenWithPause(t, m)
	testkit.Must(t, m.Bootstrap(tc.ids()))
	tc.awaitReady()
	ctx, before := limit(t), mustCommit(t, m, NoOp()).Index

	var writer sync.WaitGroup
	defer writer.Wait()
	pause.Lock()
	defer pause.Unlock()
	writer.Go(func() {
		if _, err := m.Commit(ctx, CommitOptions{}, pinset.SetValueOp("name/a", nil)); err != nil {
			t.Error(err)
		}
	})
	eventually(t, func() bool {
		index, ok := m.reads.readIndexAsSoleVoter()
		return ok && index > before && index > m.machine.Applied()
	})
}

func TestCostOfASoleVotersReads(t *testing.T) {
	m, ctx := startCluster(t, 1, func(*Options) {}).peers[0], limit(t)
	created := func() uint64 {
		sample := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	const reads = 2000
	before := created()
	for range reads {
		testkit.Must(t, m.Barrier(ctx))
	}
	if n := created() - before; n > reads/20 {
		t.Errorf("%d reads have started %d goroutines", reads, n)
	}
	m.stop()
	if err := m.Barrier(ctx); !errors.Is(err, ErrClosed) {
		t.Errorf("a read on a closed peer: %v", err)
	}
}

// A leader that was the sole voter needs the second one as soon as that has its vote.
func TestSecondVoterConfirmsReads(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		ctx, leader, other := authz.AsOperator(t.Context()), w.peers[0], w.peers[1]
		w.handOverTo(t, leader)
		testkit.Must(t, leader.up().RmPeer(ctx, other.id))
		testkit.Must(t, leader.up().Barrier(ctx))
		if _, ok := leader.up().reads.readIndexAsSoleVoter(); !ok {
			t.Error("the sole voter needs a round")
		}
		id := other.id.String()
		added := leader.up().raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, 0)
		testkit.Must(t, added.Error())
		w.net.SetLink(leader.id, other.id, sim.Link{Blocked: true})
		defer w.healNetwork()
		if err := leader.up().Barrier(ctx); !errors.Is(err, ErrNoLeader) {
			t.Errorf("a read without the second voter: %v", err)
		}
	})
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
