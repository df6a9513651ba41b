package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

func TestFollowsThePinset(t *testing.T) {
	g := startRig(t)
	whole, top := g.addTree("whole"), g.addTree("top")
	g.feed.set(whole.pin(clusterapi.PinModeRecursive), top.pin(clusterapi.PinModeDirect))
	g.awaitLocal(whole.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.awaitLocal(top.pin(0), clusterapi.IPFSPinStatusDirect)

	g.feed.set(whole.pin(clusterapi.PinModeDirect), top.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(whole.pin(0), clusterapi.IPFSPinStatusDirect)
	g.awaitLocal(top.pin(0), clusterapi.IPFSPinStatusRecursive)

	g.feed.remove(whole.pin(0))
	g.awaitLocal(whole.pin(0), clusterapi.IPFSPinStatusUnpinned)
	if got := g.local(top.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("the other pin is %v", got)
	}
	g.eventually("nothing is under way", func() bool { return g.pendingCount() == 0 })
}

func (r *rig) pendingCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending.operations)
}

func TestFetchesFromTheNodesOfOthers(t *testing.T) {
	source, g := newRig(t), startRig(t)
	tr := source.addTree("elsewhere")
	info := peer.AddrInfo{ID: source.node.Identity, Addrs: source.node.PeerHost.Addrs()}
	testkit.Must(t, g.node.PeerHost.Connect(t.Context(), info))
	g.feed.set(tr.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(tr.pin(0), clusterapi.IPFSPinStatusRecursive)
	if has, err := g.node.Blockstore.Has(t.Context(), tr.right.Cid()); err != nil || !has {
		t.Errorf("the leaf is stored: %v, %v", has, err)
	}
}

func TestScanAtStartFindsWhatDiffers(t *testing.T) {
	g := newRig(t)
	missing, extra, same, mode := g.addTree("missing"), g.addTree("extra"), g.addTree("same"),
		g.addTree("mode")
	for _, tr := range []tree{extra, same, mode} {
		g.pinLocally(tr.pin(clusterapi.PinModeRecursive))
	}
	g.feed.set(missing.pin(clusterapi.PinModeRecursive), same.pin(clusterapi.PinModeRecursive),
		mode.pin(clusterapi.PinModeDirect))
	g.feed.changes.CIDs = nil // an earlier process has seen the change
	close(g.feed.ready)
	g.serve()
	g.awaitLocal(missing.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.awaitLocal(extra.pin(0), clusterapi.IPFSPinStatusUnpinned)
	g.awaitLocal(mode.pin(0), clusterapi.IPFSPinStatusDirect)
	if got := g.local(same.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("what was right is now %v", got)
	}
}

// A power cut may remove entries from the table of local pins. Their blocks must not be collected.
func TestScanChecksEveryPinOnceBeforeACollection(t *testing.T) {
	g := newRig(t)
	here, nowhere := g.addTree("here"), makeTree(t, "nowhere")
	g.feed.set(here.pin(clusterapi.PinModeRecursive), nowhere.pin(clusterapi.PinModeRecursive))
	g.feed.changes.CIDs = nil // an earlier process has seen the change
	if err := g.Checked(); !errors.Is(err, ErrUnchecked) {
		t.Errorf("before the scan: %v", err)
	}
	close(g.feed.ready)
	g.serve()
	g.eventually("everything was tried", func() bool { return g.Checked() == nil })
	if got := g.local(here.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("what is here is %v", got)
	}
}

// A long scan leaves its work in the pinset until workers are free, and finishes it.
func TestScanWaitsForCapacity(t *testing.T) {
	g := newRig(t)
	var pins []clusterapi.Pin
	for i := range maxScanned + 3*scanPage/2 {
		content, err := multihash.Sum(fmt.Appendf(nil, "block %d", i), multihash.IDENTITY, -1)
		testkit.Must(t, err)
		everywhere := clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
		pins = append(pins, clusterapi.PinWithOpts(clusterapi.NewCid(cid.NewCidV1(cid.Raw, content)),
			everywhere))
	}
	g.feed.set(pins...)
	g.feed.changes.CIDs = nil
	close(g.feed.ready)
	scanned := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { scanned <- g.scan(ctx) }() // without workers
	testkit.Eventually(t, bulkTimeout, "the queue is full",
		func() bool { return g.queue.len() == maxScanned })
	cancel()
	if err := <-scanned; !errors.Is(err, context.Canceled) {
		t.Fatalf("the scan ended with %v", err)
	}
	g.serve()
	testkit.Eventually(t, bulkTimeout, "every pin is held", func() bool {
		return g.Checked() == nil && !slices.ContainsFunc(pins, func(pin clusterapi.Pin) bool {
			held, err := g.Reconciler.pins.Has(t.Context(), pin)
			return err != nil || !held
		})
	})
}

func TestScansAgainWhenToldThatAnythingMayHaveChanged(t *testing.T) {
	g := startRig(t)
	before, after := g.addTree("before"), g.addTree("after")
	g.feed.set(before.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(before.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.feed.replace(after.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(after.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.awaitLocal(before.pin(0), clusterapi.IPFSPinStatusUnpinned)
}

// The peer reads nothing before it has caught up. Otherwise the feed fails the test.
func TestTouchesNothingBeforeItHasCaughtUp(t *testing.T) {
	g := newRig(t)
	kept := g.addTree("kept")
	g.pinLocally(kept.pin(clusterapi.PinModeRecursive))
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	g.feed.onReady = cancel
	g.Hint(kept.root.Cid())
	if err := g.Serve(ctx); err != nil || !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("it has not waited for the feed: %v, %v", err, ctx.Err())
	}
	if got := g.local(kept.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("the local pin is %v", got)
	}
}

func TestLeavesRemotePinsAlone(t *testing.T) {
	source, g := newRig(t), startRig(t)
	elsewhere, reassigned, wanted := source.addTree("elsewhere"), g.addTree("reassigned"),
		g.addTree("wanted")
	info := peer.AddrInfo{ID: source.node.Identity, Addrs: source.node.PeerHost.Addrs()}
	testkit.Must(t, g.node.PeerHost.Connect(t.Context(), info))
	g.feed.set(reassigned.pinOn(self))
	g.awaitLocal(reassigned.pin(0), clusterapi.IPFSPinStatusRecursive)

	g.feed.set(elsewhere.pinOn(other), reassigned.pinOn(other), wanted.pinOn(self))
	g.awaitLocal(reassigned.pin(0), clusterapi.IPFSPinStatusUnpinned)
	g.awaitLocal(wanted.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.eventually("nothing is under way", func() bool { return g.pendingCount() == 0 })
	for name, n := range map[string]tree{"root": elsewhere} {
		if has, err := g.node.Blockstore.Has(t.Context(), n.root.Cid()); err != nil || has {
			t.Errorf("the %s of a remote pin is stored: %v, %v", name, has, err)
		}
	}
	if got := g.status(elsewhere.pin(0)).Status; got != clusterapi.TrackerStatusRemote {
		t.Errorf("status is %v", got)
	}
}

func TestFailedPinIsRetried(t *testing.T) {
	g := startRig(t)
	tr := g.addTree("damaged")
	mend := g.damage(tr.left)
	pin := tr.pin(clusterapi.PinModeRecursive)
	g.feed.set(pin)
	g.eventually("a second attempt fails", func() bool {
		info := g.status(pin)
		return info.Status == clusterapi.TrackerStatusPinError && info.AttemptCount >= 2 && info.Error != ""
	})
	mend()
	g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
	g.eventually("the failure is forgotten", func() bool {
		info := g.status(pin)
		return info.Status == clusterapi.TrackerStatusPinned && info.AttemptCount == 0 && info.Error == ""
	})
}

// failForLong plans the next attempt after the end of the test.
func (r *rig) failForLong(pin clusterapi.Pin) {
	r.t.Helper()
	r.mu.Lock()
	r.pending.set(pin.Cid.Cid, operation{attempts: 15})
	r.mu.Unlock()
	r.feed.set(pin)
	r.eventually("the attempt fails", func() bool {
		return r.status(pin).Status == clusterapi.TrackerStatusPinError
	})
}

func TestRecoverRetriesNow(t *testing.T) {
	g := startRig(t)
	tr := g.addTree("damaged")
	mend := g.damage(tr.left)
	pin := tr.pin(clusterapi.PinModeRecursive)
	g.failForLong(pin)
	mend()
	info, err := g.Recover(t.Context(), pin.Cid)
	if err != nil || info.Status == clusterapi.TrackerStatusPinError {
		t.Errorf("recovering gives %v, %v", info.Status, err)
	}
	g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
}

func TestRecoverAllRetriesWhatFailed(t *testing.T) {
	g := startRig(t)
	bad, good := g.addTree("damaged"), g.addTree("good")
	mend := g.damage(bad.left)
	g.feed.set(good.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(good.pin(0), clusterapi.IPFSPinStatusRecursive)
	g.failForLong(bad.pin(clusterapi.PinModeRecursive))
	mend()
	infos, err := collect(func(out func(clusterapi.PinInfo) error) error {
		return g.RecoverAllLocal(t.Context(), out)
	})
	if err != nil || len(infos) != 1 || infos[0].Cid.Cid != bad.root.Cid() {
		t.Errorf("recovered %v, %v", infos, err)
	}
	g.awaitLocal(bad.pin(0), clusterapi.IPFSPinStatusRecursive)
}

// An attempt may wait for missing blocks before the scan finds its pin. Collections still run.
func TestCheckWithAnEarlierAttempt(t *testing.T) {
	check, waiting, searched := newStartCheck(), testCid(1), testCid(2)
	check.attempted(waiting)
	check.foundOnNoMember(searched)
	check.add(waiting)
	check.add(searched)
	check.scanned()
	if err := check.err(); err != nil || len(check.running) != 1 {
		t.Errorf("%d attempts count as running: %v", len(check.running), err)
	}
}

// The member that is away may hold the pins.
func TestFillingEndsWithThePinsOfTheStart(t *testing.T) {
	g := newRig(t)
	g.members = twoMembers
	first := makeTree(t, "at the start")
	g.feed.set(first.pin(clusterapi.PinModeRecursive))
	close(g.feed.ready)
	g.serve()
	g.eventually("the pin waits for its blocks", func() bool { return g.Checked() == nil })
	if !g.Backfilling() {
		t.Error("the peer lacks a pin, and is not filling")
	}
	g.feed.set(makeTree(t, "later").pin(clusterapi.PinModeRecursive))
	g.supply(first.left, first.right, first.root)
	g.eventually("only later work is left", func() bool { return !g.Backfilling() })
}
