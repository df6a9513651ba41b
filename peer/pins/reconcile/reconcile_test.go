package reconcile

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

func TestFollowsThePinset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	})
}

func (r *rig) pendingCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending.operations)
}

func TestFetchesFromTheNodesOfOthers(t *testing.T) {
	g, _ := newRealRig(t)
	g.startWithPins(nil)
	tr := makeTree(t, "elsewhere")
	g.node.connect(asOutsider, tr.blocks())
	g.feed.set(tr.pin(clusterapi.PinModeRecursive))
	g.awaitLocal(tr.pin(0), clusterapi.IPFSPinStatusRecursive)
	if !g.hasBlock(tr.right) {
		t.Error("the leaf is not stored")
	}
}

func TestScanAtStartFindsWhatDiffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	})
}

// A power cut may remove entries from the table of local pins. Their blocks must not be collected.
func TestScanChecksEveryPinOnceBeforeACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	})
}

// A long scan leaves its work in the pinset until workers are free, and finishes it.
func TestScanWaitsForCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pins, blocks := smallPins(maxScanned + 3*scanPage/2)
		g.add(blocks...)
		g.feed.set(pins...)
		g.feed.changes.CIDs = nil
		close(g.feed.ready)
		scanned := make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { scanned <- g.scan(ctx) }() // without workers
		g.eventually("the queue is full", func() bool { return g.queue.len() == maxScanned })
		cancel()
		if err := <-scanned; !errors.Is(err, context.Canceled) {
			t.Fatalf("the scan ended with %v", err)
		}
		g.serve()
		g.within(bulkTimeout, "every pin is held", func() bool {
			return g.Checked() == nil && !slices.ContainsFunc(pins, func(pin clusterapi.Pin) bool {
				held, err := g.pins.Has(t.Context(), pin)
				return err != nil || !held
			})
		})
	})
}

func TestScansAgainWhenToldThatAnythingMayHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		before, after := g.addTree("before"), g.addTree("after")
		g.feed.set(before.pin(clusterapi.PinModeRecursive))
		g.awaitLocal(before.pin(0), clusterapi.IPFSPinStatusRecursive)
		g.feed.replace(after.pin(clusterapi.PinModeRecursive))
		g.awaitLocal(after.pin(0), clusterapi.IPFSPinStatusRecursive)
		g.awaitLocal(before.pin(0), clusterapi.IPFSPinStatusUnpinned)
	})
}

// The peer reads nothing before it has caught up. Otherwise the feed fails the test.
func TestTouchesNothingBeforeItHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	})
}

func TestLeavesRemotePinsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		elsewhere, reassigned, wanted := makeTree(t, "elsewhere"), g.addTree("reassigned"),
			g.addTree("wanted")
		g.node.connect(asOutsider, elsewhere.blocks())
		g.feed.set(reassigned.pinOn(self))
		g.awaitLocal(reassigned.pin(0), clusterapi.IPFSPinStatusRecursive)

		g.feed.set(elsewhere.pinOn(other), reassigned.pinOn(other), wanted.pinOn(self))
		g.awaitLocal(reassigned.pin(0), clusterapi.IPFSPinStatusUnpinned)
		g.awaitLocal(wanted.pin(0), clusterapi.IPFSPinStatusRecursive)
		g.eventually("nothing is under way", func() bool { return g.pendingCount() == 0 })
		if g.hasBlock(elsewhere.root) {
			t.Error("the root of a remote pin is stored")
		}
		if got := g.status(elsewhere.pin(0)).Status; got != clusterapi.TrackerStatusRemote {
			t.Errorf("status is %v", got)
		}
	})
}

func TestFailedPinIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		tr := g.addTree("damaged")
		mend := g.node.damage(tr.left)
		pin := tr.pin(clusterapi.PinModeRecursive)
		g.feed.set(pin)
		expectFailures := func(want int) {
			t.Helper()
			synctest.Wait()
			if info := g.status(pin); info.Status != clusterapi.TrackerStatusPinError ||
				info.AttemptCount != want || info.Error == "" {
				t.Fatalf("got %v after %d attempts, want %d failures: %s", info.Status, info.AttemptCount,
					want, info.Error)
			}
		}
		failures := 1
		for pause := retryMin; pause < 4*retryMax; pause *= 2 {
			time.Sleep(min(pause, retryMax) - time.Millisecond)
			expectFailures(failures)
			time.Sleep(time.Millisecond)
			failures++
			expectFailures(failures)
		}
		mend()
		time.Sleep(retryMax)
		g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
		g.eventually("the failure is forgotten", func() bool {
			info := g.status(pin)
			return info.Status == clusterapi.TrackerStatusPinned && info.AttemptCount == 0 &&
				info.Error == ""
		})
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
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		tr := g.addTree("damaged")
		mend := g.node.damage(tr.left)
		pin := tr.pin(clusterapi.PinModeRecursive)
		g.failForLong(pin)
		mend()
		info, err := g.Recover(t.Context(), pin.Cid)
		if err != nil || info.Status == clusterapi.TrackerStatusPinError {
			t.Errorf("recovering gives %v, %v", info.Status, err)
		}
		g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
	})
}

func TestRecoverAllRetriesWhatFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		bad, good := g.addTree("damaged"), g.addTree("good")
		mend := g.node.damage(bad.left)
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
	})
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
	synctest.Test(t, func(t *testing.T) {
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
	})
}
