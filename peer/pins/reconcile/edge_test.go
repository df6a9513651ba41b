package reconcile

import (
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// An edge keeps a copy only until others confirm theirs. It never says Gone about a pin that
// names it or every peer.
func TestEdgeGivesUpEveryCopy(t *testing.T) {
	for name, c := range map[string]struct {
		pin           func(tree) clusterapi.Pin
		with, without AwaitReply // the replies with a copy and without
	}{
		"on every peer": {func(tr tree) clusterapi.Pin { return tr.pin(clusterapi.PinModeRecursive) },
			AwaitReply{Missing: true, Surplus: true}, AwaitReply{Missing: true}},
		"on the edge": {func(tr tree) clusterapi.Pin { return tr.pinOn(self) },
			AwaitReply{Held: true, Surplus: true}, AwaitReply{Missing: true}},
		"on another peer": {func(tr tree) clusterapi.Pin { return tr.pinOn(other) },
			AwaitReply{Gone: true, Surplus: true}, AwaitReply{Gone: true}},
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			g.edge = true
			var confirmed atomic.Bool
			g.confirm = func(clusterapi.Pin) bool { return confirmed.Load() }
			tr := g.addTree(name)
			pin := c.pin(tr)
			g.pinLocally(pin)
			g.feed.replace(pin)
			close(g.feed.ready)
			g.serve()
			g.eventually("the pins are checked", func() bool { return g.Checked() == nil })
			expect := func(want AwaitReply) {
				t.Helper()
				if got := g.await(pin, 0, 10*time.Millisecond); got != want {
					t.Errorf("the edge says %+v, want %+v", got, want)
				}
				if got := g.status(pin).Status; got != clusterapi.TrackerStatusRemote {
					t.Errorf("the status is %s", got)
				}
			}
			expect(c.with)
			if !g.survives(tr) {
				t.Fatal("the only copy was collected")
			}
			confirmed.Store(true)
			g.eventually("the copy is given up", func() bool { return len(g.surplus.list()) == 0 })
			if g.survives(tr) {
				t.Error("the copy stays after the confirmation")
			}
			expect(c.without)
		})
	}
}
