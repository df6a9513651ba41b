package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"
	"go.uber.org/goleak"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// pinned pins like package proxy, and waits for the holders.
func (r *runningPeer) pinned(c cid.Cid, mode clusterapi.PinMode, name string, fetch bool) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(authz.AsOperator(r.t.Context()), waitTimeout)
	defer cancel()
	unlock := r.Node().Blockstore.PinLock(ctx)
	await, err := r.API().ForNode().PinAndCommit(ctx, c, mode, name, !fetch)
	unlock.Unlock(ctx)
	if err != nil {
		r.t.Fatalf("pin %s: %v", name, err)
	}
	if err := await(ctx); err != nil {
		r.t.Fatalf("await the holders of %s: %v", name, err)
	}
}

// committed reads a pin of the pinset.
func (r *runningPeer) committed(c cid.Cid) (clusterapi.Pin, error) {
	r.t.Helper()
	st, err := r.API().ForNode().State(authz.AsOperator(r.t.Context()))
	if err != nil {
		r.t.Fatalf("read the pinset: %v", err)
	}
	return st.Get(authz.AsOperator(r.t.Context()), clusterapi.NewCid(c))
}

func (r *runningPeer) local(c cid.Cid) clusterapi.IPFSPinStatus {
	r.t.Helper()
	status, err := r.localPins.Status(authz.AsOperator(r.t.Context()), c)
	if err != nil {
		r.t.Fatalf("look up local pin: %v", err)
	}
	return status
}

func (r *runningPeer) awaitLocal(c cid.Cid, want clusterapi.IPFSPinStatus) {
	r.t.Helper()
	eventually(r.t, "the local pin is "+want.ToTrackerStatus().String(),
		func() bool { return r.local(c) == want })
}

// checkLeaks fails the test if a goroutine outlives it. The test must call it first, and
// must not run in parallel.
func checkLeaks(t *testing.T) {
	t.Helper()
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		goleak.VerifyNone(t, before,
			// The node's content routing starts these three and does not end them with the node.
			goleak.IgnoreTopFunction(
				"github.com/ipfs/boxo/routing/providerquerymanager.(*ProviderQueryManager).run"),
			goleak.IgnoreTopFunction(
				"github.com/ipfs/boxo/routing/providerquerymanager.(*ProviderQueryManager).findProviderWorker"),
			goleak.IgnoreTopFunction("github.com/gammazero/chanqueue.(*ChanQueue[...]).bufferData"),
			// One for all meters of the process; it ends by itself when they have been idle for a while.
			goleak.IgnoreAnyFunction("github.com/libp2p/go-flow-metrics.(*sweeper).run"),
		)
	})
}

// A peer that is a cluster of its own pins, restarts and leaves no goroutine.
func TestOnePeer(t *testing.T) {
	checkLeaks(t)
	options := testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0")
	options.Secret = nil // it makes its own
	r := startPeer(t, options)
	r.awaitReady()
	if s := r.Consensus(); s.Leader != r.ID() {
		t.Errorf("the leader is %s", s.Leader)
	}
	if _, err := Open(authz.AsOperator(t.Context()), options); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("opening the same directory again gives %v", err)
	}
	kept, _ := r.addTree("kept")
	dropped, _ := r.addTree("dropped")
	r.pinned(kept.Cid(), clusterapi.PinModeRecursive, "kept", false)
	r.pinned(dropped.Cid(), clusterapi.PinModeDirect, "dropped", true)
	if got := r.local(dropped.Cid()); got != clusterapi.IPFSPinStatusDirect {
		t.Errorf("the direct pin is %v on the node", got)
	}
	if err := r.API().ForNode().Unpin(authz.AsOperator(t.Context()), dropped.Cid()); err != nil {
		t.Errorf("unpin: %v", err)
	}
	r.awaitLocal(dropped.Cid(), clusterapi.IPFSPinStatusUnpinned)
	if err := r.API().ForNode().Unpin(authz.AsOperator(t.Context()),
		dropped.Cid()); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("unpin what is not pinned: %v", err)
	}
	id, node := r.ID(), r.Node().Identity
	r.stop()
	if err := r.Close(); err != nil {
		t.Errorf("a second close: %v", err)
	}

	again := startPeer(t, options)
	again.awaitReady()
	if again.ID() != id || again.Node().Identity != node {
		t.Errorf("identities %s and %s, were %s and %s", again.ID(), again.Node().Identity, id, node)
	}
	if pin, err := again.committed(kept.Cid()); err != nil || pin.Name != "kept" {
		t.Errorf("the pin is now %+v, %v", pin, err)
	}
	if _, err := again.committed(dropped.Cid()); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("the removed pin gives %v", err)
	}
	if got := again.local(kept.Cid()); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("the local pin is %v", got)
	}
}

func TestPinKeepsOptionsOfTheOldPin(t *testing.T) {
	r := startPeer(t, testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0"))
	r.awaitReady()
	from, _ := r.addTree("from")
	to, _ := r.addTree("to")
	_, err := r.API().Pin(authz.AsOperator(t.Context()), clusterapi.NewCid(from.Cid()),
		clusterapi.PinOptions{
			Name: "old", Metadata: map[string]string{"k": "v"}, ExpireAt: time.Now().Add(time.Hour),
			ReplicationFactorMin: -1, ReplicationFactorMax: -1,
		})
	testkit.Must(t, err)
	r.pinned(from.Cid(), clusterapi.PinModeRecursive, "new", false)
	pin, err := r.committed(from.Cid())
	if err != nil || pin.Name != "new" || pin.Metadata["k"] != "v" || !pin.ExpireAt.IsZero() {
		t.Errorf("pinned again: %+v, %v", pin, err)
	}

	await, err := r.API().ForNode().Update(authz.AsOperator(t.Context()), from.Cid(), to.Cid(),
		true)
	testkit.Must(t, err)
	if err := await(authz.AsOperator(t.Context())); err != nil {
		t.Errorf("await: %v", err)
	}
	pin, err = r.committed(to.Cid())
	if err != nil || pin.Name != "new" || pin.Metadata["k"] != "v" || pin.PinUpdate.Cid != from.Cid() {
		t.Errorf("updated: %+v, %v", pin, err)
	}
	if _, err := r.committed(from.Cid()); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("the old pin gives %v", err)
	}
	r.awaitLocal(from.Cid(), clusterapi.IPFSPinStatusUnpinned)
	if _, err := r.API().ForNode().Update(authz.AsOperator(t.Context()), from.Cid(), to.Cid(),
		false); !errors.Is(err,
		state.ErrNotFound) {
		t.Errorf("update of what is not pinned: %v", err)
	}
	expired := clusterapi.PinWithOpts(clusterapi.NewCid(from.Cid()),
		clusterapi.PinOptions{ExpireAt: time.Now().Add(-time.Second)})
	testkit.Must(t, r.restorePin(expired, clusterapi.NewCid(to.Cid())))
	if _, err := r.API().ForNode().Update(authz.AsOperator(t.Context()), from.Cid(), to.Cid(),
		true); !errors.Is(err,
		state.ErrNotFound) {
		t.Errorf("update of a pin that has expired: %v", err)
	}
}

// A failed commit leaves no local pin.
func TestFailedCommitLeavesNoLocalPin(t *testing.T) {
	r := startPeer(t, testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0"))
	r.awaitReady()
	root, _ := r.addTree("not committed")
	from, _ := r.addTree("from")
	r.pinned(from.Cid(), clusterapi.PinModeRecursive, "", false)
	ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	cancel()
	if _, err := r.API().ForNode().PinAndCommit(ctx, root.Cid(), clusterapi.PinModeRecursive, "",
		true); !errors.Is(err,
		context.Canceled) {
		t.Errorf("a cancelled pin: %v", err)
	}
	r.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusUnpinned)
	if _, err := r.API().ForNode().Update(ctx, from.Cid(), root.Cid(), true); !errors.Is(err,
		context.Canceled) {
		t.Errorf("a cancelled update: %v", err)
	}
	r.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusUnpinned)
	r.awaitLocal(from.Cid(), clusterapi.IPFSPinStatusRecursive)
	if pin, err := r.committed(root.Cid()); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("committed: %+v, %v", pin, err)
	}
}

// A commit takes effect after its client got an unknown outcome, and after a garbage collection.
// The blocks of the pin are still there.
func TestPinOfUnknownOutcomeKeepsItsBlocks(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 2)
	a := startPeer(t, testOptions(filepath.Join(dir, "a"), addrs[0], addrs...))
	b := startPeer(t, testOptions(filepath.Join(dir, "b"), addrs[1], addrs...))
	a.awaitReady()
	b.awaitReady()
	for n := range 10 {
		if a.Consensus().Leader != a.ID() {
			a, b = b, a
		}
		root, leaf := a.addTree(fmt.Sprint("doubtful ", n))
		// This leaves a without a majority. On a slow disk, a whole stop would outlast a's lease.
		b.cancel()
		eventually(t, "b stops serving", func() bool { return len(b.served) > 0 })
		testkit.Must(t, b.consensus.Close())
		ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 200*time.Millisecond)
		lock := a.Node().Blockstore.PinLock(ctx)
		_, err := a.API().ForNode().PinAndCommit(ctx, root.Cid(), clusterapi.PinModeRecursive, "", true)
		lock.Unlock(ctx)
		cancel()
		b.stop()
		a.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusUnpinned)
		testkit.Must(t, a.Collect(t.Context(), func(cid.Cid) error { return nil }))
		b = startPeer(t, testOptions(b.opts.Dir, b.opts.Listen, addrs...))
		a.awaitReady()
		b.awaitReady()
		if !errors.Is(err, consensus.ErrUnknownOutcome) {
			continue // a had noticed before that it does not lead
		}
		if has, err := a.Node().Blockstore.Has(t.Context(), leaf.Cid()); err != nil || !has {
			t.Errorf("the leaf is here: %t, %v", has, err)
		}
		if _, err := a.committed(root.Cid()); err == nil {
			a.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusRecursive)
			b.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusRecursive)
		}
		return
	}
	t.Error("no outcome was unknown")
}

func TestPeersOfOneClusterHoldEachOthersPins(t *testing.T) {
	checkLeaks(t)
	dir, addrs := t.TempDir(), freePorts(t, 2)
	a := startPeer(t, testOptions(filepath.Join(dir, "a"), addrs[0], addrs...))
	eventually(t, "the first one waits for the second", func() bool {
		return errors.Is(a.Ready(), consensus.ErrNotMember)
	})
	b := startPeer(t, testOptions(filepath.Join(dir, "b"), addrs[1], addrs...))
	a.awaitReady()
	b.awaitReady()
	for _, r := range []*runningPeer{a, b} {
		members, err := r.consensus.RaftConfig.Peers(t.Context())
		if err != nil || len(members) != 2 {
			t.Errorf("members according to %s: %v, %v", r.opts.Name, members, err)
		}
	}
	if la, lb := a.Consensus().Leader, b.Consensus().Leader; la != lb {
		t.Errorf("two leaders: %s and %s", la, lb)
	}
	root, leaf := a.addTree("on one")
	a.pinned(root.Cid(), clusterapi.PinModeRecursive, "shared", false)
	if got := b.local(root.Cid()); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("acknowledged, but the other one has %v", got)
	}
	if has, err := b.Node().Blockstore.Has(t.Context(), leaf.Cid()); err != nil || !has {
		t.Errorf("acknowledged, but the other one has no leaf: %v, %v", has, err)
	}
	if pin, err := b.committed(root.Cid()); err != nil || pin.Name != "shared" {
		t.Errorf("the other one reads %+v, %v", pin, err)
	}
	if err := b.API().ForNode().Unpin(authz.AsOperator(t.Context()), root.Cid()); err != nil {
		t.Errorf("unpin through the other one: %v", err)
	}
	if _, err := a.committed(root.Cid()); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("the removed pin gives %v", err)
	}
	a.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusUnpinned)
	b.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusUnpinned)
	gone := clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
		clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	gone.Allocations = append(gone.Allocations, b.ID())
	if err := a.holdings.WaitForCopies(authz.AsOperator(t.Context()),
		holdings.CommittedPin{Pin: gone}, 1); err != nil {
		t.Errorf("a pin that was removed: %v", err)
	}
}

func TestServeRefusesAWrongSecret(t *testing.T) {
	t.Parallel()
	_, addr := newHost(t, testSecret(1))
	p, err := Open(authz.AsOperator(t.Context()),
		testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0", addr))
	testkit.Must(t, err)
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), waitTimeout)
	defer cancel()
	if err := p.Serve(ctx); !errors.Is(err, link.ErrSecretDiffers) ||
		!strings.Contains(err.Error(), addr) || !strings.Contains(err.Error(), "cluster.secret") {
		t.Errorf("serve: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
}

func TestOpenGivesBackWhatItHadWhenItFails(t *testing.T) {
	o := testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:nonsense")
	if _, err := Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), "cluster.listen") {
		t.Errorf("error is %v", err)
	}
	o.Listen = "127.0.0.1:0"
	startPeer(t, o).awaitReady()
}

// A peer can stop at the moment when it gets ready.
func TestStopAtTheMomentOfReadiness(t *testing.T) {
	for range 3 {
		r := startPeer(t, testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0"))
		<-r.consensus.Ready(t.Context())
		r.stop()
	}
}

// Open dials no known peer, because an address that does not respond costs seconds.
func TestOpenDialsNobody(t *testing.T) {
	silent, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testkit.Must(t, err)
	defer silent.Close()
	o := testOptions(filepath.Join(t.TempDir(), "one"), "127.0.0.1:0")
	startPeer(t, o).stop()
	known := fmt.Sprintf("/ip4/127.0.0.1/tcp/%d/p2p/%s\n",
		silent.Addr().(*net.TCPAddr).Port, testkit.PeerID(t))
	if err := os.WriteFile(filepath.Join(o.Dir, "cluster", "peerstore"), []byte(known),
		0o600); err != nil {
		t.Fatal(err)
	}
	startPeer(t, o)
	testkit.Must(t, silent.SetDeadline(time.Now().Add(100*time.Millisecond)))
	if conn, err := silent.Accept(); err == nil {
		conn.Close()
		t.Error("Open has dialled the address of another peer")
	}
}

// restorePin commits a pin as if from a backup, and removes others.
func (r *runningPeer) restorePin(pin clusterapi.Pin, remove ...clusterapi.Cid) error {
	return r.pinset.BeginRestore(nil).Commit(authz.AsOperator(r.t.Context()), pintest.Unowned(pin),
		remove, func(context.Context, pinset.Claim, uint64, bool) bool { return false })
}
