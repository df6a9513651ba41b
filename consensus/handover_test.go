package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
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
	go func() { done <- old.up().Leadership.Handover(ctx) }()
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
	testkit.Must(t, errors.Join(<-done, ctx.Err()))
	eventually(t, func() bool { return w.leader() != nil })
	if w.leader() == old {
		t.Error("the peer that handed over leads again")
	}
}

// No voter can catch up, so each attempt to hand over fails. The leader then loses its majority.
// When it leads again, it must take writes.
func TestFailedHandoversLeaveNoTrace(t *testing.T) {
	for name, attempt := range map[string]func(ctx context.Context, l *life){
		"before a stop": func(ctx context.Context, l *life) { _ = l.Leadership.Handover(ctx) },
		"for space": func(_ context.Context, l *life) {
			_ = l.Leadership.transfer(l.Leadership.canLead)
		},
		"for its vote": func(_ context.Context, l *life) {
			l.Leadership.handOverVote(l.RaftConfig.Voters())
		},
		"before removal": func(_ context.Context, l *life) {
			_ = l.changeMemberAsLeader(memberChange{ID: l.id.String(), Remove: true})
		},
	} {
		for _, peers := range []int{3, 5} {
			t.Run(fmt.Sprint(name, "/", peers), func(t *testing.T) {
				inWorld(t, peers, func(t *testing.T, w *world) {
					old := w.leader()
					w.failHandovers(t, old, attempt)
					for _, p := range w.others(old) {
						w.net.SetLink(p.id, old.id, sim.Link{Blocked: true})
					}
					eventually(t, func() bool { return old.up().raft.State() != raft.Leader })
					w.healNetwork()
					w.thawAll(t, old)
					w.elect(t, old)
				})
			})
		}
	}
}

// A voter that could not take the lead is tried again once it has caught up.
func TestHandoverAfterVotersCatchUp(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		old := w.leader()
		w.failHandovers(t, old, func(ctx context.Context, l *life) { _ = l.Leadership.Handover(ctx) })
		w.thawAll(t, old)
		ctx, cancel := context.WithTimeout(t.Context(), simSettled)
		defer cancel()
		if err := old.up().Leadership.Handover(ctx); err != nil || w.leader() == old {
			t.Errorf("the peer has not handed over: %v", err)
		}
	})
}

// A full leader polls its voters for free space, which takes a second for each silent one. A
// handover before a stop does not wait for that.
func TestHandoverPassesASearchForSpace(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		old := w.leader()
		handOver := sync.OnceValue(func() error { return old.up().Leadership.transfer(anyVoter) })
		_ = old.up().Leadership.transfer(func(peer.ID) bool { return handOver() != nil })
		if err := handOver(); err != nil {
			t.Errorf("the handover has failed: %v", err)
		}
	})
}

// The voter that would be chosen has just been lost, and the leader does not know it yet.
func TestHandoverPassesOverALostVoter(t *testing.T) {
	cut := sim.Link{Blocked: true}
	for name, lose := range map[string]func(w *world, p, leader *simPeer){
		"crashed":  func(_ *world, p, _ *simPeer) { p.crash(rand.New(rand.NewPCG(1, 1))) },
		"cut off":  func(w *world, p, leader *simPeer) { w.link(p, leader, cut, cut) },
		"deaf":     func(w *world, p, leader *simPeer) { w.net.SetLink(leader.id, p.id, cut) },
		"mute":     func(w *world, p, leader *simPeer) { w.net.SetLink(p.id, leader.id, cut) },
		"its disk": func(_ *world, p, _ *simPeer) { p.disk.Hang() },
	} {
		for _, peers := range []int{3, 5} {
			t.Run(fmt.Sprint(name, "/", peers), func(t *testing.T) {
				inWorld(t, peers, func(t *testing.T, w *world) {
					old := w.leader()
					w.elect(t, old)
					first := old.up().Leadership.successors(old.up().raft.CurrentTerm())[0]
					lost := w.peers[slices.Index(w.ids(), first)]
					defer lost.disk.Thaw()
					lose(w, lost, old)
					ctx, cancel := context.WithTimeout(t.Context(), simSettled)
					defer cancel()
					if err := old.up().Leadership.Handover(ctx); err != nil || w.leader() == old {
						t.Fatalf("the peer has not handed over: %v", err)
					}
					third := slices.IndexFunc(w.peers, func(p *simPeer) bool { return p != old && p != lost })
					w.commitSome(t, w.peers[third], 1)
				})
			})
		}
	}
}

// A removal is retried many times a second. Only a voter that was tried in vain is worth a warning.
func TestRetriedRemovalWarnsOnceForEachVoter(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { log.Close() })
		old := w.leader()
		old.stop(true)
		w.opts.Logger = slog.New(slog.NewTextHandler(log, nil))
		w.startAgain(old)
		w.commitSome(t, old, 1)
		w.elect(t, old)
		w.failHandovers(t, old, func(ctx context.Context, l *life) {
			_ = l.RmPeer(authz.AsOperator(ctx), l.id) // no voter can take over
		})
		w.thawAll(t, old)
		text, err := os.ReadFile(log.Name())
		if n := strings.Count(string(text), "handover before removal failed"); n != 2 || err != nil {
			t.Errorf("%d warnings, want 2: %v", n, err)
		}
	})
}

// failHandovers lets the followers' disks hang behind the leader's log, and makes several attempts.
func (w *world) failHandovers(t *testing.T, leader *simPeer, attempt func(context.Context, *life)) {
	t.Helper()
	for _, p := range w.others(leader) {
		p.disk.Hang()
	}
	leader.up().raft.Barrier(0)      // appends an entry
	time.Sleep(w.opts.Heartbeat / 2) // in virtual time
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), w.opts.Heartbeat)
		attempt(ctx, leader.up())
		cancel()
		time.Sleep(retryPause)
	}
	if w.leader() != leader {
		t.Fatal("the leader has stepped down")
	}
}

// thawAll ends the hang of all disks, and commits an entry through a peer.
func (w *world) thawAll(t *testing.T, through *simPeer) {
	t.Helper()
	for _, p := range w.peers {
		p.disk.Thaw()
	}
	w.commitSome(t, through, 1)
}
