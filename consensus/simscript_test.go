package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A follower whose reply to a snapshot is lost gets the snapshot again. It must not restore it
// again and drop later entries.
func TestLostRepliesAfterSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, err := newWorld(1, 3, simSabotage{}, func(o *Options) {
			o.Heartbeat, o.SnapshotInterval = 300*time.Millisecond, time.Hour
			o.TrailingEntries = 1
		})
		if err != nil {
			t.Fatal(err)
		}
		watching, stop := context.WithCancel(authz.AsOperator(t.Context()))
		w.background.Go(func() { w.monitor(watching) })
		defer func() {
			stop()
			w.finish()
			if n := w.restores(); n != 1 {
				t.Errorf("the follower took in %d snapshots, want 1", n)
			}
			if err := errors.Join(w.faults...); err != nil {
				t.Error(err)
			}
		}()
		w.commitSome(t, w.peers[0], 1)
		leader := w.leader()
		follower := w.peers[0]
		if follower == leader {
			follower = w.peers[1]
		}
		follower.crash(rand.New(rand.NewPCG(1, 1)))
		w.commitSome(t, leader, 10)
		testkit.Must(t, compactNow(leader.up().Consensus))
		replies := w.net.GetLink(follower.id, leader.id)
		broken := replies
		broken.Loss = 1
		w.net.SetLink(follower.id, leader.id, broken)
		testkit.Must(t, follower.start())
		eventually(t, func() bool { return w.restores() == 1 })
		w.commitSome(t, leader, 3)
		time.Sleep(3 * time.Second) // virtual time, in which the leader retries
		w.net.SetLink(follower.id, leader.id, replies)
		eventually(t, func() bool { return follower.up().Applied() == leader.up().Applied() })
	})
}

func (w *world) restores() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stats.Restores
}

// commitSome commits pins, one after the other.
func (w *world) commitSome(t *testing.T, p *simPeer, n int) {
	t.Helper()
	for range n {
		ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 10*time.Second)
		_, err := p.up().Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(0)))
		cancel()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// inWorld runs a script on a simulated cluster, heals it, and checks that its peers are equal.
func inWorld(t *testing.T, peers int, script func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w, err := newWorld(1, peers, simSabotage{}, func(o *Options) {
			o.CommitTimeout = 20 * time.Second
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			w.finish()
			if err := errors.Join(w.faults...); err != nil {
				t.Error(err)
			}
		}()
		w.commitSome(t, w.peers[0], 1)
		script(t, w)
	})
}

// handOverTo makes a peer the leader, and commits an entry through it.
func (w *world) handOverTo(t *testing.T, p *simPeer) {
	t.Helper()
	if leader := w.leader(); leader != p {
		id := p.id.String()
		transfer := leader.up().raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id))
		testkit.Must(t, transfer.Error())
	}
	w.commitSome(t, p, 1)
}

// elect makes a peer the leader, and waits until all peers have its entries.
func (w *world) elect(t *testing.T, p *simPeer) {
	t.Helper()
	w.handOverTo(t, p)
	time.Sleep(w.opts.Heartbeat) // in virtual time
	if w.leader() != p {
		t.Fatalf("%s does not lead", p.id)
	}
}

// describe returns the peer's status, for the message of a failed test.
func (p *simPeer) describe() string {
	l := p.up()
	if l == nil {
		return "it is down"
	}
	return fmt.Sprintf("%+v, raft: %v", l.Status(), l.raft.Stats())
}
