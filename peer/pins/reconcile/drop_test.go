package reconcile

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
)

// The reconciler does not run, so only the call drops pins.
func TestDropsWhatThePinsetDoesNotWant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		wanted, gone := g.addTree("wanted"), g.addTree("gone")
		for _, tr := range []tree{wanted, gone} {
			g.pinLocally(tr.pin(clusterapi.PinModeRecursive))
		}
		g.feed.set(wanted.pin(clusterapi.PinModeRecursive))
		close(g.feed.ready)
		if err := g.DropUnwanted(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := g.local(wanted.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
			t.Errorf("what is wanted is %v", got)
		}
		if got := g.local(gone.pin(0)); got != clusterapi.IPFSPinStatusUnpinned {
			t.Errorf("what is not wanted is %v", got)
		}
	})
}

// A pin exists here before its commit. Its CID is locked meanwhile.
func TestDropsNothingThatIsBeingPinned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pin := g.addTree("new").pin(clusterapi.PinModeRecursive)
		close(g.feed.ready)
		g.pinLocally(pin)
		var locked []bool // for each read of the pinset
		g.feed.afterGet = func() {
			locked = append(locked, g.pins.HasLockedCids())
			g.feed.set(pin) // the commit follows the first read
		}
		testkit.Must(t, g.DropUnwanted(t.Context()))
		if len(locked) == 0 || !locked[len(locked)-1] {
			t.Errorf("the last read would not wait for the pin's writer; reads with its lock: %v", locked)
		}
		if got := g.local(pin); got != clusterapi.IPFSPinStatusRecursive {
			t.Errorf("the new pin is %v", got)
		}
	})
}

// An attempt that has read a pin just before its removal makes the local pin a moment later.
func TestDropsWhatAnAttemptIsStillPinning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pin := g.addTree("removed").pin(clusterapi.PinModeDirect)
		var reads atomic.Int64
		read, resume := make(chan struct{}), make(chan struct{})
		g.feed.afterGet = func() {
			if reads.Add(1) == 1 {
				close(read)
				<-resume
			}
		}
		close(g.feed.ready)
		g.serve()
		g.feed.set(pin)
		<-read
		g.eventually("the scan is over", func() bool { return !g.scanning.Load() })
		g.feed.change(func() { clear(g.feed.pins) }) // the reconciler has not heard of it yet
		done := make(chan error, 1)
		go func() { done <- g.DropUnwanted(t.Context()) }()
		g.eventually("it has looked at the pin, or has missed it",
			func() bool { return reads.Load() > 1 || len(done) > 0 })
		missed := len(done) > 0
		close(resume)
		if err := <-done; err != nil {
			t.Error(err)
		}
		if got := g.local(pin); missed || got != clusterapi.IPFSPinStatusUnpinned {
			t.Errorf("the removed pin is %v; the call has missed the attempt: %t", got, missed)
		}
	})
}

// After a finished scan, a collection reads only the unsettled pins. It finds them wherever they
// are, and reads all pins whenever a change may be lost. The reconciler does not run.
func TestCollectionFindsUnsettledPins(t *testing.T) {
	const settled = 50
	for name, row := range map[string]struct {
		notice   func(*rig, cid.Cid)
		readsAll bool
	}{
		"in the feed": {notice: func(r *rig, c cid.Cid) {
			r.feed.changes.CIDs = append(r.feed.changes.CIDs, clusterapi.NewCid(c))
		}},
		"only in the queue": {notice: func(g *rig, c cid.Cid) { g.queue.add(c, changed) }},
		"after a failure":   {notice: func(g *rig, c cid.Cid) { g.finishAttempt(c, io.EOF) }},
		"before a scan":     {func(g *rig, _ cid.Cid) { g.scansDone.Store(0) }, true},
		"a scan is due":     {func(g *rig, _ cid.Cid) { g.Rescan() }, true},
		"after a snapshot":  {func(g *rig, _ cid.Cid) { g.feed.changes.All = true }, true},
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			defer g.queue.close()
			pins, blocks := smallPins(settled + 2)
			g.add(blocks...)
			added, removed := pins[0], pins[settled+1]
			for _, pin := range pins[1:] {
				g.pinLocally(pin)
			}
			g.feed.replace(pins[:settled+1]...)
			g.feed.changes.All = false
			close(g.feed.ready)
			g.scansDone.Store(1)
			row.notice(g, added.Cid.Cid)
			row.notice(g, removed.Cid.Cid)
			var reads atomic.Int32
			g.feed.afterGet = func() { reads.Add(1) }
			testkit.Must(t, g.DropUnwanted(t.Context()))
			var kept []cid.Cid
			testkit.Must(t, g.EachPendingPin(t.Context(), func(c cid.Cid, _ ipfs.Extent) error {
				kept = append(kept, c)
				return nil
			}))
			if len(kept) != 1 || kept[0] != added.Cid.Cid ||
				g.local(removed) != clusterapi.IPFSPinStatusUnpinned {
				t.Errorf("%v are kept, and the removed pin is %v", kept, g.local(removed))
			}
			if (reads.Load() >= settled) != row.readsAll {
				t.Errorf("%d pins are read", reads.Load())
			}
		})
	}
}
