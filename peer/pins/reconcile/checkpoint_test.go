package reconcile

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// A start with a checkpoint compares its CIDs and the later changes. Only a restored snapshot or a
// request makes it compare the other pins.
func TestStartFromCheckpoint(t *testing.T) {
	for name, void := range map[string]func(*rig){
		"valid":    nil,
		"snapshot": func(r *rig) { r.feed.changes.All = true },
		"damage":   (*rig).Rescan,
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			pins, blocks := smallPins(4)
			pending, removed, changed, unlisted := pins[0], pins[1], pins[2], pins[3]
			g.add(blocks...)
			g.pinLocally(removed)
			g.feed.replace(pending, unlisted)
			g.feed.changes.All = false
			g.feed.set(changed)
			g.checkpoint = &Checkpoint{Unsettled: []clusterapi.Cid{pending.Cid, removed.Cid}}
			if void != nil {
				void(g)
			}
			close(g.feed.ready)
			g.serve()
			g.eventually("the start is checked", func() bool { return g.Checked() == nil })
			g.awaitLocal(pending, clusterapi.IPFSPinStatusRecursive)
			g.awaitLocal(changed, clusterapi.IPFSPinStatusRecursive)
			g.awaitLocal(removed, clusterapi.IPFSPinStatusUnpinned)
			if void != nil {
				g.awaitLocal(unlisted, clusterapi.IPFSPinStatusRecursive)
			} else if g.local(unlisted) != clusterapi.IPFSPinStatusUnpinned {
				t.Error("the start has read a pin that is not in the checkpoint")
			}
		})
	}
}

// A checkpoint has all unfinished work. There is none if some work may be unknown.
func TestCheckpointOfAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.confirm = func(clusterapi.Pin) bool { return false }
		pins, blocks := smallPins(4)
		held, unavailable, unhandled, failedCommit := pins[0], pins[1], pins[2], pins[3]
		surplus := g.addTree("surplus").pinOn(other)
		g.add(blocks[0])
		g.feed.replace(held, unavailable, surplus)
		g.feed.changes.All = false
		if g.Checkpoint() != nil {
			t.Error("there is a checkpoint before the first scan")
		}
		close(g.feed.ready)
		ctx, stop := context.WithCancel(t.Context())
		served := make(chan error)
		go func() { served <- g.Serve(ctx) }()
		g.eventually("only the search is left", func() bool {
			return g.Checked() == nil && len(g.pendingCids()) == 1 && len(g.queue.list()) == 1
		})
		stop()
		testkit.Must(t, <-served)
		g.feed.set(unhandled)
		unlock := g.pins.Lock(failedCommit.Cid.Cid)
		if g.Checkpoint() != nil {
			t.Error("there is a checkpoint during a commit")
		}
		g.Hint(failedCommit.Cid.Cid)
		unlock()
		got := g.Checkpoint().Unsettled
		for _, pin := range []clusterapi.Pin{unavailable, surplus, unhandled, failedCommit, held} {
			if listed := slices.Contains(got, pin.Cid); listed == (pin.Cid == held.Cid) {
				t.Errorf("pin %s is listed: %t", pin.Cid, listed)
			}
		}
		g.Rescan()
		if g.Checkpoint() != nil {
			t.Error("there is a checkpoint although a scan is due")
		}
	})
}
