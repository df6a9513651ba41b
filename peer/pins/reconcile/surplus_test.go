package reconcile

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// survives collects garbage as a peer does, and reports whether a leaf of the tree is left.
func (r *rig) survives(tr tree) bool {
	r.t.Helper()
	testkit.Must(r.t, r.DropUnwanted(r.t.Context()))
	r.node.collect()
	return r.hasBlock(tr.left)
}

// A collection keeps the blocks of a pin that this peer has not checked or completed yet, and no
// longer. Its fetch may still run when the pin is removed.
func TestBlocksOfAnAwaitedPinStay(t *testing.T) {
	g, node := newRealRig(t)
	node.ProtectAlso(g.EachPendingPin)
	close(g.feed.ready)
	tr := makeTree(t, "restored")
	g.add(tr.root, tr.left)
	pin := tr.pin(clusterapi.PinModeRecursive)
	g.feed.set(pin)
	if !g.survives(tr) {
		t.Fatal("the blocks of an unchecked pin were collected")
	}
	g.serve()
	g.eventually("the fetch waits",
		func() bool { return g.status(pin).Status == clusterapi.TrackerStatusPinning })
	if !g.survives(tr) {
		t.Fatal("the blocks of a running fetch were collected")
	}
	g.feed.remove(pin)
	if g.survives(tr) {
		t.Error("the blocks of a removed pin stay")
	}
}

// However this peer learns that a pin is held elsewhere, its copy stays until that is confirmed.
func TestCopyStaysUntilConfirmed(t *testing.T) {
	for name, reassign := range map[string]func(*rig, tree){
		"by a change": func(r *rig, tr tree) {
			r.serve()
			r.feed.set(tr.pinOn(self))
			r.awaitLocal(tr.pinOn(self), clusterapi.IPFSPinStatusRecursive)
			r.feed.set(tr.pinOn(other))
		},
		"from every peer to one": func(g *rig, tr tree) {
			g.serve()
			g.feed.set(tr.pin(clusterapi.PinModeRecursive))
			g.awaitLocal(tr.pinOn(self), clusterapi.IPFSPinStatusRecursive)
			g.feed.set(tr.pinOn(other))
		},
		"at the start": func(g *rig, tr tree) {
			g.pinLocally(tr.pinOn(self))
			g.feed.replace(tr.pinOn(other))
			g.serve()
		},
		"at the start, without the local pin": func(g *rig, tr tree) {
			g.feed.replace(tr.pinOn(other))
			g.serve()
		},
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			var confirmed atomic.Bool
			g.confirm = func(clusterapi.Pin) bool { return confirmed.Load() }
			close(g.feed.ready)
			tr := g.addTree(name)
			reassign(g, tr)
			g.eventually("the pins are checked", func() bool { return g.Checked() == nil })
			reply := g.await(tr.pinOn(other), g.feed.index())
			if reply != (AwaitReply{Gone: true, Surplus: true}) {
				t.Errorf("the peer says %+v", reply)
			}
			if !g.survives(tr) {
				t.Fatal("the only copy was collected")
			}
			if failed := g.Unfinished().Failed; failed > 0 {
				t.Errorf("%d pins count as failed", failed)
			}
			confirmed.Store(true)
			g.eventually("the copy is given up", func() bool { return len(g.surplus.list()) == 0 })
			if g.survives(tr) {
				t.Error("the copy stays after the confirmation")
			}
		})
	}
}

func TestSurplusCopyGoesWithItsPin(t *testing.T) {
	for name, remove := range map[string]func(*feed, clusterapi.Pin){
		"by a change":   (*feed).remove,
		"by a snapshot": func(f *feed, _ clusterapi.Pin) { f.replace() },
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			g.confirm = func(clusterapi.Pin) bool { return false }
			close(g.feed.ready)
			g.serve()
			tr := g.addTree(name)
			g.feed.set(tr.pinOn(other))
			g.eventually("the copy is kept", func() bool { return len(g.surplus.list()) == 1 })
			remove(g.feed, tr.pinOn(other))
			g.eventually("the copy is given up", func() bool { return len(g.surplus.list()) == 0 })
			if g.survives(tr) {
				t.Error("the copy of a removed pin stays")
			}
		})
	}
}

// While the reply travels, the pin returns to this peer and leaves again. The other holder may have
// dropped its copy in between.
func TestOutdatedConfirmationIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		close(g.feed.ready)
		tr := g.addTree("back and forth")
		g.pinLocally(tr.pinOn(self))
		g.feed.set(tr.pinOn(other))
		g.confirm = func(clusterapi.Pin) bool {
			g.feed.set(tr.pinOn(self))
			g.feed.set(tr.pinOn(other))
			return true
		}
		if !g.survives(tr) {
			t.Error("the copy was collected")
		}
	})
}

func TestFailedReadIsNoRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		close(g.feed.ready)
		g.feed.broken = errors.New("input/output error")
		pin := g.addTree("unreadable").pinOn(self)
		reply, err := g.Await(t.Context(), AwaitRequest{Cid: pin.Cid, Timeout: testTimeout})
		if !errors.Is(err, g.feed.broken) || reply != (AwaitReply{}) {
			t.Errorf("got %+v, %v, want only the error", reply, err)
		}
	})
}

// A commit asks the holders of its pin while it has the lock of the CID.
func TestReplyDoesNotWaitForACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		close(g.feed.ready)
		pin := g.addTree("locked").pinOn(self)
		g.pinLocally(pin)
		g.feed.set(pin)
		defer g.pins.Lock(pin.Cid.Cid)()
		select {
		case reply := <-g.startAwait(pin, g.feed.index()):
			if !reply.Held {
				t.Errorf("got %+v", reply)
			}
		case <-time.After(testTimeout):
			t.Error("no answer")
		}
	})
}
