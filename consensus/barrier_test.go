package consensus

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// A barrier that waits behind another one ends at its own timeout, not after a second round.
func TestQueuedBarrierKeepsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 * time.Second
		m := openPeersOn(t, simulatedHosts(t, 1), func(o *Options) { o.CommitTimeout = limit }).peers[0]
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for range 2 { // the second ones wait behind running rounds
					began := time.Now()
					if err := m.Barrier(t.Context()); !errors.Is(err, ErrNoLeader) {
						t.Errorf("barrier: %v", err)
					}
					if took := time.Since(began); took > limit*3/2 {
						t.Errorf("a barrier took %s", took)
					}
				}
			})
		}
		all.Wait()
	})
}

func TestLongWaitsAreNotedWhenTheCallerLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openPeersOn(t, simulatedHosts(t, 1),
			func(o *Options) { o.CommitTimeout = time.Minute }).peers[0]
		for name, wait := range map[string]func(context.Context) error{
			"barrier": m.Barrier,
			"commit": func(ctx context.Context) error {
				_, err := m.Commit(ctx, CommitOptions{}, NoOp())
				return err
			},
		} {
			for after, want := range map[time.Duration]bool{time.Second: false, request.Patience: true} {
				ctx, leave := context.WithCancel(request.WatchWaits(authz.AsOperator(t.Context())))
				time.AfterFunc(after, leave)
				if err := wait(ctx); (request.Overdue(ctx) != "") != want {
					t.Errorf("%s, left after %s: %v; want it overdue: %t", name, after, err, want)
				}
			}
		}
	})
}

// A caller with a shorter timeout learns the cause too.
func TestBarrierReportsMissingLeader(t *testing.T) {
	m := openPeers(t, 1, func(*Options) {}).peers[0]
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	if err := m.Barrier(ctx); !errors.Is(err, ErrNoLeader) ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("barrier: %v", err)
	}
}

// A leader that reaches nobody returns a read index only if it and the calling voter are a majority
// in its term.
func TestCallingVoterConfirmsTheLeader(t *testing.T) {
	for name, row := range map[string]struct {
		voters    int
		caller    string
		termAhead int // of the leader's
		want      error
	}{
		"a follower":          {3, "follower", 0, nil},
		"in an earlier term":  {3, "follower", -1, errNotLeader},
		"in a later term":     {3, "follower", 1, errNotLeader},
		"the leader itself":   {3, "leader", 0, errNotLeader},
		"a peer without vote": {3, "stranger", 0, errNotLeader},
		"two of five":         {5, "follower", 0, errNotLeader},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, row.voters, func(t *testing.T, w *world) {
				leader := w.peers[0]
				w.elect(t, leader)
				testkit.Must(t, leader.up().Barrier(t.Context()))
				for _, p := range w.peers[1:] {
					defer w.net.SetLink(leader.id, p.id, w.net.GetLink(leader.id, p.id))
					w.net.SetLink(leader.id, p.id, sim.Link{Blocked: true})
				}
				caller := map[string]peer.ID{"leader": leader.id, "follower": w.peers[1].id,
					"stranger": pintest.Peer(99)}[row.caller]
				term := uint64(int64(leader.up().raft.CurrentTerm()) + int64(row.termAhead))
				if _, err := leader.up().reads.readIndexAsLeader(t.Context(), caller, term); err != row.want {
					t.Errorf("got %v, want %v", err, row.want)
				}
			})
		})
	}
}

// A follower may learn an index and then get no more entries. Its requests must still end.
func TestNoWaitOutlastsTheLeader(t *testing.T) {
	for name, lose := range map[string]func(context.Context, *world, peer.ID) error{
		"removed": func(ctx context.Context, w *world, id peer.ID) error {
			return w.peers[0].up().RmPeer(ctx, id)
		},
		"cut off": func(_ context.Context, w *world, id peer.ID) error {
			for _, p := range w.peers {
				w.net.SetLink(p.id, id, sim.Link{Blocked: true})
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				w.elect(t, w.peers[0])
				ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 2*time.Minute)
				defer cancel()
				follower := w.peers[1].up()
				var clients sync.WaitGroup
				clients.Go(func() { _ = follower.WaitApplied(ctx, math.MaxUint64) }) // must give up
				for n := range 16 {
					clients.Go(func() {
						for follower.Barrier(ctx) == nil {
						}
					})
					clients.Go(func() {
						for {
							done, err := follower.Commit(ctx, CommitOptions{OnLeader: true},
								pinset.DelValueOp(fmt.Sprint("test/", n)))
							if err != nil || follower.WaitApplied(ctx, done.Index) != nil {
								return
							}
						}
					})
					w.commitSome(t, w.peers[0], 1)
				}
				err := lose(ctx, w, w.peers[1].id)
				if clients.Wait(); err != nil || ctx.Err() != nil {
					t.Errorf("the fault: %v; the requests: %v", err, ctx.Err())
				}
				w.healNetwork()
				if err := w.peers[0].up().AddPeer(authz.AsOperator(t.Context()), w.peers[1].id); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
