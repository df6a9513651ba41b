package consensus

import (
	"context"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// Two disks go back, and their peers elect a leader while the third is cut off. The third reports
// its lost changes and is replaced. Its successor gets a snapshot of the whole log, and then a
// vote, although no client writes any more.
func TestTwoDisksGoBackWithoutTheThird(t *testing.T) {
	stats, err := simulateRestore(t, 27, (*restoreSim).outvoteTheThird)
	if err != nil {
		t.Fatal(err)
	}
	if stats.Kept == 0 || stats.Lost == 0 || stats.Replaced != 1 {
		t.Errorf("got %+v, want kept and lost changes, and one replaced peer", stats)
	}
}

func (r *restoreSim) outvoteTheThird() {
	r.awaitHealth()
	third := r.slot(0) // awaitHealth waits for this slot before it writes
	var images []image
	for _, i := range []int{1, 2} {
		images = append(images, image{i, r.slot(i), r.slot(i).disk.Crash(r.rng, 100)})
	}
	r.mustPin(third, 1)
	cut := sim.Link{Blocked: true}
	for _, m := range images {
		r.link(third, m.of, cut, cut)
	}
	r.goBack(images, true)
	for n := range 10 {
		r.mustPin(r.slot(1), 2+n)
	}
	successor := r.spares[0]
	r.healNetwork()
	for _, m := range images {
		r.link(successor, m.of, cut, cut)
	}
	r.await("the third peer is replaced", func() bool { return r.slot(0) == successor })
	r.await("the leader has a snapshot of its whole log", func() bool {
		leader := r.leader()
		if leader == nil {
			return false
		}
		_, err := leader.up().Commit(authz.AsOperator(context.Background()), CommitOptions{},
			pinset.PinOp(pintest.Plain(0)))
		return err == nil && compactNow(leader.up().Consensus) == nil
	})
	r.healNetwork()
}

// mustPin pins pintest.Cid(n) through a peer, and retries until that is acknowledged.
func (r *restoreSim) mustPin(p *simPeer, n int) {
	r.await("the pin is acknowledged", func() bool {
		return r.pin(authz.AsOperator(context.Background()), p.up(), n)
	})
}

// await polls a condition, and records a fault if it stays false.
func (r *restoreSim) await(event string, ok func() bool) {
	for began := time.Now(); !ok(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > simRecovery {
			r.fault("still not true: %s", event)
			return
		}
	}
}
