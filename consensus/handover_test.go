package consensus

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/test/testkit/sim"
)

// The chosen successor crashes during its election. The old leader wins the next one, and must
// hand over again.
func TestHandoverOutlastsItsSuccessor(t *testing.T) { synctest.Test(t, loseSuccessor) }

func loseSuccessor(t *testing.T) {
	w, err := newWorld(1, 3, simSabotage{}, func(o *Options) { o.Heartbeat = time.Second })
	if err != nil {
		t.Fatal(err)
	}
	defer w.finish()
	w.commitSome(t, w.peers[0], 1)
	old := slices.MinFunc(w.peers, func(a, b *simPeer) int { // it campaigns first
		return cmp.Compare(a.id.String(), b.id.String())
	})
	w.handOverTo(t, old)
	for _, a := range w.peers {
		for _, b := range w.peers {
			w.net.SetLink(a.id, b.id, sim.Link{Delay: 20 * time.Millisecond})
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), simSettled)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- old.up().Handover(ctx) }()
	for old.up().raft.State() == raft.Leader && ctx.Err() == nil {
		time.Sleep(time.Millisecond) // virtual time
	}
	i := slices.IndexFunc(w.peers, func(p *simPeer) bool {
		return p.up().raft.State() == raft.Candidate
	})
	if i < 0 {
		t.Fatal("no successor campaigns")
	}
	w.peers[i].crash(rand.New(rand.NewPCG(1, 1)))
	if err := errors.Join(<-done, ctx.Err()); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool { return w.leader() != nil })
	if w.leader() == old {
		t.Error("the peer that handed over leads again")
	}
}
