package holdings

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// fullPeer is a peer whose attempts at all pins have found no space.
type fullPeer struct{ settled }

func (fullPeer) Await(ctx context.Context, r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	syncs.Sleep(ctx, r.Timeout)
	return reconcile.AwaitReply{Error: "fetch: " + blocks.ErrFull.Error(), Full: true}, nil
}

func TestNoWaitForAFullHolder(t *testing.T) {
	here, _ := connectedHosts(t)
	h := Open(Options{Host: here, Local: fullPeer{}, Logger: slog.New(slog.DiscardHandler),
		StallTimeout: func() time.Duration { return time.Hour }})
	defer h.Close()
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), time.Minute)
	defer cancel()
	err := h.wait(ctx, here.ID(), CommittedPin{Pin: clusterapi.PinCid(someCID(t))}, func() bool {
		return false
	})
	if err == nil || !strings.Contains(err.Error(), "no room") {
		t.Errorf("got %v, want the holder's error", err)
	}
}

// loneHost is a host without a network.
type loneHost struct{ host.Host }

func (loneHost) ID() peer.ID { return "lone" }

func TestWaitWithoutProgressIsNotedWhenTheClientLeaves(t *testing.T) {
	pin := clusterapi.PinCid(someCID(t))
	pin.Allocations = []peer.ID{loneHost{}.ID()}
	for name, c := range map[string]struct {
		fetches, leaves time.Duration // after the start
		overdue         bool
	}{
		"moments into the wait":  {0, 5 * time.Second, false},
		"a holder that is stuck": {0, 59 * time.Second, true},
		"a holder that fetches":  {time.Hour, 5 * time.Minute, false},
		"one that has paused":    {55 * time.Second, time.Minute, false},
		"one that has stopped":   {30 * time.Second, time.Minute, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			holder := awaiting{reply: func(context.Context,
				reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
				return reconcile.AwaitReply{Blocks: int(min(time.Since(began), c.fetches).Seconds())}, nil
			}}
			h := &Holdings{o: Options{Host: loneHost{}, Local: holder,
				Logger:       slog.New(slog.DiscardHandler),
				StallTimeout: func() time.Duration { return time.Minute }}}
			ctx, leave := context.WithCancel(request.WatchWaits(t.Context()))
			time.AfterFunc(c.leaves, leave)
			err := h.WaitForCopies(ctx, CommittedPin{Pin: pin}, 1)
			if got := request.Overdue(ctx); !errors.Is(err, context.Canceled) || (got != "") != c.overdue {
				t.Errorf("%s: %v, with the note %q; want a note: %t", name, err, got, c.overdue)
			}
		})
	}
}

// A stuck holder is to blame only if the others cannot make the missing copies.
func TestLastProgressIsThatOfTheNeededHolders(t *testing.T) {
	began, early, late := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0)
	failures := []error{interrupted{context.Canceled, late}, blocks.ErrFull,
		interrupted{context.Canceled, early}}
	for missing, want := range map[int]time.Time{1: late, 2: early, 3: began} {
		if got := lastProgress(failures, missing, began); !got.Equal(want) {
			t.Errorf("%d missing: got %v, want %v", missing, got, want)
		}
	}
}

// fixedReply is a peer that gives the same reply about every pin.
type fixedReply struct {
	settled
	reply reconcile.AwaitReply
}

func (r fixedReply) Await(context.Context, reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	return r.reply, nil
}

// A write is acknowledged with too few copies only if its pin is really gone.
func TestHolderThatSaysGone(t *testing.T) {
	gone := reconcile.AwaitReply{Gone: true}
	for _, c := range []struct {
		name  string
		says  reconcile.AwaitReply
		then  func(pin clusterapi.Pin, absent peer.ID) pinset.Op // follows the commit; may be nil
		acked bool
	}{
		{name: "it holds the pin", says: reconcile.AwaitReply{Held: true}, acked: true},
		{name: "the pin has not changed", says: gone},
		{name: "the pin was removed", says: gone, acked: true,
			then: func(pin clusterapi.Pin, _ peer.ID) pinset.Op { return pinset.UnpinOp(pin.Cid) }},
		{name: "the pin was transferred to a peer without a copy", says: gone,
			then: func(pin clusterapi.Pin, absent peer.ID) pinset.Op {
				pin.Allocations = []peer.ID{pin.Allocations[0], absent}
				return pinset.PinOp(pin)
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			here, state := lone.OpenHost(t, t.TempDir())
			<-state.Ready(t.Context())
			there, _ := connectedHosts(t)
			here.Peerstore().AddAddrs(there.ID(), there.Addrs(), time.Hour)
			log := slog.New(slog.DiscardHandler)
			holder := Open(Options{Host: there, Local: fixedReply{reply: c.says}, Logger: log})
			defer holder.Close()
			timeout := time.Minute
			if !c.acked {
				timeout = 100 * time.Millisecond
			}
			h := Open(Options{Host: here, Pinset: state, Local: settled{}, Logger: log,
				Alive:        func(peer.ID) bool { return true },
				StallTimeout: func() time.Duration { return timeout }})
			defer h.Close()

			pin := clusterapi.PinWithOpts(someCID(t), clusterapi.PinOptions{ReplicationFactorMin: 2,
				ReplicationFactorMax: 2})
			pin.Allocations = []peer.ID{here.ID(), there.ID()}
			done, err := state.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
				pinset.PinOp(pin))
			if err == nil && c.then != nil {
				_, err = state.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
					c.then(pin, testkit.PeerID(t)))
			}
			testkit.Must(t, err)
			err = h.WaitForCopies(authz.AsOperator(t.Context()),
				CommittedPin{Pin: pin, Index: done.Index, HeldLocally: true}, 2)
			if c.acked && err != nil || !c.acked && !errors.Is(err, ErrTooFewHolders) {
				t.Errorf("got %v; want an acknowledgement: %t", err, c.acked)
			}
		})
	}
}
