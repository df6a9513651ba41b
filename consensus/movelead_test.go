package consensus

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/test/testkit/sim"
)

func TestMoveLeadThroughEveryPeer(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		for _, through := range w.peers {
			for _, to := range w.peers {
				term, err := through.up().Leadership.MoveLead(t.Context(), to.id)
				if err != nil || w.leader() != to || to.up().Status().Term != term {
					t.Fatalf("the voter does not lead in term %d: %v", term, err)
				}
				w.commitSome(t, through, 1)
			}
		}
		for _, p := range w.peers {
			if n := p.up().Leadership.StepDowns(); n > 0 {
				t.Errorf("%d handovers count as timeouts", n)
			}
		}
	})
}

func TestLeadStaysAwayFromAnUnfitVoter(t *testing.T) {
	for name, spoil := range map[string]func(*simPeer){
		"stopping": func(p *simPeer) { p.up().Leadership.BeginStop() },
		"crashed":  func(p *simPeer) { p.crash(rand.New(rand.NewPCG(1, 1))) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				leader := w.leader()
				unfit := w.others(leader)[0]
				spoil(unfit)
				if _, err := leader.up().Leadership.MoveLead(t.Context(), unfit.id); err == nil ||
					w.leader() != leader {
					t.Errorf("the lead has moved: %v", err)
				}
				w.commitSome(t, leader, 1)
			})
		})
	}
}

func TestHandoverAvoidsVotersIfItCan(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		for round := range 4 {
			leader := w.leader()
			poor, good := w.others(leader)[round%2], w.others(leader)[1-round%2]
			if err := leader.up().Leadership.Handover(t.Context(), poor.id); err != nil ||
				w.leader() != good {
				t.Fatalf("the better voter does not lead: %v", err)
			}
			w.commitSome(t, poor, 1)
		}
		leader := w.leader()
		err := leader.up().Leadership.Handover(t.Context(), leader.up().RaftConfig.Voters()...)
		if err != nil || w.leader() == leader {
			t.Errorf("the leader stays although a poor successor is available: %v", err)
		}
	})
}

func TestLateHeartbeatsCountAsStepDowns(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		leader := w.leader()
		for _, p := range w.others(leader) {
			w.net.SetLink(p.id, leader.id, sim.Link{Delay: w.opts.Heartbeat})
		}
		eventually(t, func() bool { return leader.up().raft.State() != raft.Leader })
		w.healNetwork()
		eventually(t, func() bool { return leader.up().Leadership.StepDowns() == 1 })
	})
	var counter stepDowns
	if n := counter.update(time.Now().Add(-StepDownWindow-time.Second), time.Now()); n != 1 {
		t.Errorf("%d step-downs are within the window, want 1", n)
	}
}
