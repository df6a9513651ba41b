package reconcile

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// await awaits a pin. Without a given time-out only a hanging call times out.
func (r *rig) await(pin clusterapi.Pin, index uint64, timeout ...time.Duration) AwaitReply {
	r.t.Helper()
	req := AwaitRequest{Cid: pin.Cid, Index: index, Timeout: testTimeout}
	if len(timeout) > 0 {
		req.Timeout = timeout[0]
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), testTimeout+5*time.Second)
	defer cancel()
	reply, err := r.Await(ctx, req)
	if err != nil {
		r.t.Fatalf("await: %v", err)
	}
	return reply
}

// startAwait awaits in the background.
func (r *rig) startAwait(pin clusterapi.Pin, index uint64) <-chan AwaitReply {
	reply := make(chan AwaitReply, 1)
	go func() {
		got, err := r.Await(context.Background(), AwaitRequest{Cid: pin.Cid, Index: index,
			Timeout: testTimeout})
		if err != nil {
			r.t.Errorf("await: %v", err)
		}
		reply <- got
	}()
	return reply
}

// pinWithoutLeaf pins a tree without one of its leaves, and returns when the other blocks are
// fetched.
func (r *rig) pinWithoutLeaf(tr tree) clusterapi.Pin {
	r.t.Helper()
	r.add(tr.root, tr.right)
	pin := tr.pin(clusterapi.PinModeRecursive)
	r.feed.set(pin)
	r.eventually("all but the leaf is fetched", func() bool {
		return r.isSearched(tr.left.Cid()) && r.progress(pin.Cid.Cid).Blocks == 2
	})
	return pin
}

func TestAwaitHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		tr := g.addTree("at once")
		g.feed.set(tr.pin(0))
		for range 2 { // at the moment of pinning, and later
			if reply := g.await(tr.pin(0), g.feed.index()); reply != (AwaitReply{Held: true}) {
				t.Errorf("reply is %+v", reply)
			}
		}
		if got := g.local(tr.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
			t.Errorf("the local pin is %v", got)
		}

		late := makeTree(t, "in the end")
		reply := g.startAwait(g.pinWithoutLeaf(late), g.feed.index())
		g.supply(late.left)
		if got := <-reply; !got.Held {
			t.Errorf("reply after the last block came: %+v", got)
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.watchers) > 0 {
			t.Errorf("%d watchers are left", len(g.watchers))
		}
	})
}

func TestAwaitGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		unknown, remote := g.addTree("unknown"), makeTree(t, "remote")
		g.feed.set(remote.pinOn(other))
		for _, pin := range []clusterapi.Pin{unknown.pin(0), remote.pin(0)} {
			if reply := g.await(pin, g.feed.index()); reply != (AwaitReply{Gone: true}) {
				t.Errorf("%s: reply is %+v", pin.Name, reply)
			}
		}
		bad := g.addTree("removed while somebody waits")
		g.node.damage(bad.left)
		g.failForLong(bad.pin(0))
		reply := g.startAwait(bad.pin(0), g.feed.index())
		g.eventually("somebody waits", func() bool {
			g.mu.Lock()
			defer g.mu.Unlock()
			return len(g.watchers) == 1
		})
		g.feed.remove(bad.pin(0))
		if got := <-reply; got != (AwaitReply{Gone: true}) {
			t.Errorf("reply is %+v", got)
		}
	})
}

func TestAwaitWaitsForTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		tr := g.addTree("not applied yet")
		reply := g.startAwait(tr.pin(0), g.feed.index()+1) // the state has not applied the pin yet
		g.feed.set(tr.pin(0))
		if got := <-reply; !got.Held {
			t.Errorf("reply is %+v", got)
		}
	})
}

func TestAwaitReportsProgressWhenItsTimeIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		pin := g.pinWithoutLeaf(makeTree(t, "stuck"))
		stuck := AwaitReply{Missing: true, Blocks: 2}
		g.eventually("it has missed the leaf", func() bool {
			return g.await(pin, g.feed.index(), 20*time.Millisecond) == stuck
		})
		g.Hint(pin.Cid.Cid) // the progress of the running attempt stays visible
		if reply := g.await(pin, g.feed.index(), 20*time.Millisecond); reply != stuck {
			t.Errorf("reply after a hint is %+v", reply)
		}
		if got := g.status(pin).Status; got != clusterapi.TrackerStatusPinning {
			t.Errorf("status is %v", got)
		}

		bad := g.addTree("damaged")
		g.node.damage(bad.left)
		g.failForLong(bad.pin(0))
		if reply := g.await(bad.pin(0), g.feed.index(), 20*time.Millisecond); reply.Error == "" ||
			reply.Held || reply.Gone {
			t.Errorf("reply after a failure is %+v", reply)
		}
	})
}

// A crash may cost the local pins. The mover takes a leaving holder off a pin that it is missing,
// so a holder must not say that before it has missed a block.
func TestCopyWithoutLocalPinIsUnchecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		whole, absent := g.addTree("whole").pin(0), makeTree(t, "absent").pin(0)
		g.feed.set(whole, absent)
		close(g.feed.ready)
		if got := g.await(whole, 0, time.Millisecond); got != (AwaitReply{Unchecked: true}) {
			t.Errorf("before the check of a whole copy, the reply is %+v", got)
		}
		if got := g.await(absent, 0, time.Millisecond); got != (AwaitReply{Missing: true}) {
			t.Errorf("without any block, the reply is %+v", got)
		}
		g.serve()
		if got := g.await(whole, 0); !got.Held {
			t.Errorf("after the check, the reply is %+v", got)
		}
	})
}

func TestAwaitDoesNotOutlastItsTimeWhenTheIndexNeverComes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		tr := g.addTree("never applied")
		reply := g.await(tr.pin(0), g.feed.index()+100, 20*time.Millisecond)
		if reply != (AwaitReply{Behind: true}) {
			t.Errorf("reply is %+v", reply)
		}
	})
}

func TestAwaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startRig(t)
		stuck := g.pinWithoutLeaf(makeTree(t, "stuck"))
		for name, req := range map[string]AwaitRequest{
			"while the pin is fetched": {Cid: stuck.Cid, Index: g.feed.index(), Timeout: testTimeout},
			"while the index is not there": {Cid: stuck.Cid, Index: g.feed.index() + 100,
				Timeout: testTimeout},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			reply, err := g.Await(ctx, req)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || reply.Held || reply.Gone {
				t.Errorf("%s: reply is %+v, %v", name, reply, err)
			}
		}
	})
}
