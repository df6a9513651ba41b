package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// The cluster's main promise: after a barrier every peer shows everything that another one
// acknowledged.
func TestFollowerWriteIsSeenEverywhere(t *testing.T) {
	tc := startCluster(t, 3, nil)
	_, followers := tc.leader()
	begin := time.Now()
	for i := range 100 {
		p := pintest.Plain(i)
		done := mustCommit(t, followers[i%2], pinset.PinOp(p))
		if has, err := followers[i%2].Local().Has(t.Context(), p.Cid); !has || err != nil {
			t.Fatalf("pin %d is not visible where it was committed: %v", i, err)
		}
		other := followers[1-i%2]
		testkit.Must(t, other.Barrier(limit(t)))
		if has, err := other.Local().Has(t.Context(), p.Cid); !has || err != nil {
			t.Fatalf("pin %d is not visible on the other follower: %v", i, err)
		}
		if other.Applied() < done.Index {
			t.Fatalf("applied %d, committed at %d", other.Applied(), done.Index)
		}
	}
	t.Logf("commit on one follower and barrier on the other: %v", time.Since(begin)/100)
}

func TestStateReadsAreLinearizable(t *testing.T) {
	tc := startCluster(t, 3, nil)
	for i := range 30 {
		p := pintest.Plain(i)
		mustCommit(t, tc.peers[i%3], pinset.PinOp(p))
		st, err := tc.peers[(i+1)%3].Pins(limit(t))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := st.Get(authz.AsOperator(t.Context()), p.Cid); err != nil {
			t.Fatalf("pin %d: %v", i, err)
		}
		mustCommit(t, tc.peers[(i+2)%3], pinset.UnpinOp(p.Cid))
		testkit.Must(t, tc.peers[i%3].Barrier(limit(t)))
		if _, err := st.Get(authz.AsOperator(t.Context()), p.Cid); err != nil && !errors.Is(err,
			state.ErrNotFound) {
			t.Fatal(err)
		}
	}
	done, err := tc.peers[0].Commit(limit(t), CommitOptions{}, pinset.UnpinOp(pintest.Cid(1)))
	if err != nil || !errors.Is(done.Errs[0], state.ErrNotFound) {
		t.Errorf("unpin of an absent pin: %v, %v", done, err)
	}
}

// Every call gets the results of its own operations, however calls share entries.
func TestConcurrentCallsShareEntries(t *testing.T) {
	tc := startCluster(t, 3, nil)
	before := tc.peers[0].Status().LastIndex
	const callers, calls = 40, 10
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			m := tc.peers[i%3]
			for j := range calls {
				n := i*calls + j
				done, err := m.Commit(limit(t), CommitOptions{}, pinset.UnpinOp(pintest.Cid(n)),
					pinset.PinOp(pintest.Plain(n)),
					pinset.UnpinOp(pintest.Cid(n)),
					pinset.PinOp(pintest.Plain(n)))
				if err != nil {
					t.Errorf("call %d: %v", n, err)
					return
				}
				if got, want := isNotFound(done.Errs), []bool{true, false, false, false}; !reflect.DeepEqual(
					got, want) {
					t.Errorf("call %d: not found %v, want %v", n, got, want)
				}
				if has, err := m.Local().Has(t.Context(), pintest.Cid(n)); !has || err != nil {
					t.Errorf("call %d is not visible after its return: %v", n, err)
				}
			}
		})
	}
	wg.Wait()
	tc.check()
	if n := len(pintest.List(t, tc.peers[1].Local())); n != callers*calls {
		t.Errorf("%d pins, want %d", n, callers*calls)
	}
	entries := tc.peers[0].Status().LastIndex - before
	t.Logf("%d calls took %d entries", callers*calls, entries)
}

func TestConcurrentUnpinsSucceedOnce(t *testing.T) {
	tc := startCluster(t, 3, nil)
	for round := range 20 {
		p := pintest.Plain(round)
		mustCommit(t, tc.peers[0], pinset.PinOp(p))
		errs := make([]error, 6)
		var wg sync.WaitGroup
		for i := range errs {
			wg.Go(func() {
				done, err := tc.peers[i%3].Commit(limit(t), CommitOptions{}, pinset.UnpinOp(p.Cid))
				errs[i] = errors.Join(append(done.Errs, err)...)
			})
		}
		wg.Wait()
		succeeded := 0
		for _, err := range errs {
			switch {
			case err == nil:
				succeeded++
			case !errors.Is(err, state.ErrNotFound):
				t.Fatalf("round %d: %v", round, err)
			}
		}
		if succeeded != 1 {
			t.Fatalf("round %d: %d unpins succeeded, want 1", round, succeeded)
		}
	}
}

// In these sequences a decoder that reuses a value would leak fields of one pin into the next.
// Peers restart in between, and there is a snapshot.
func TestPinsStayExactThroughRestartsAndSnapshots(t *testing.T) {
	tc := startCluster(t, 3, func(o *Options) { o.TrailingEntries = 1 })
	want := make(map[clusterapi.Cid]clusterapi.Pin)
	commit := func(m *member, pins ...clusterapi.Pin) {
		t.Helper()
		var ops []pinset.Op
		for _, p := range pins {
			ops = append(ops, pinset.PinOp(p))
			if p.Origins == nil {
				p.Origins = []clusterapi.Multiaddr{}
			}
			want[p.Cid] = p
		}
		mustCommit(t, m, ops...)
	}
	verify := func(when string) {
		t.Helper()
		for i, m := range tc.up() {
			if got := statePins(t, m); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s, peer %d: got %+v, want %+v", when, i, got, want)
			}
		}
	}
	restart := func(m *member) {
		t.Helper()
		m.stop()
		m.start()
		tc.awaitReady()
	}
	named, expiring, direct := pintest.Plain(1), pintest.Plain(2), pintest.Plain(3)
	named.Name, named.Metadata = "first", map[string]string{"a": "1"}
	expiring.ExpireAt = time.Unix(2_000_000_000, 0).UTC()
	direct.Mode, direct.MaxDepth = clusterapi.PinModeDirect, 0
	commit(tc.peers[0], named, pintest.Plain(10), expiring, pintest.Plain(11), direct,
		pintest.Plain(12), pintest.Full(t), pintest.Plain(13))
	commit(tc.peers[1], named)
	commit(tc.peers[2], pintest.Plain(14))
	verify("at first")
	for i, m := range tc.peers {
		restart(m)
		commit(tc.peers[(i+1)%3], expiring, pintest.Plain(20+i))
		commit(m, direct, pintest.Plain(30+i))
		verify(fmt.Sprintf("after restart %d", i))
	}
	late := tc.peers[2]
	late.stop()
	commit(tc.peers[0], pintest.Full(t))
	commit(tc.peers[1], pintest.Plain(40))
	for _, m := range tc.up() {
		testkit.Must(t, compactNow(m.Consensus))
	}
	late.start()
	tc.awaitReady()
	commit(late, pintest.Plain(41))
	verify("after a snapshot")
}

// statePins reads all pins after a barrier.
func statePins(t *testing.T, m *member) map[clusterapi.Cid]clusterapi.Pin {
	t.Helper()
	st, err := m.Pins(limit(t))
	if err != nil {
		t.Fatal(err)
	}
	pins := make(map[clusterapi.Cid]clusterapi.Pin)
	for _, p := range pintest.List(t, st) {
		pins[p.Cid] = p
	}
	return pins
}

func TestRestartOfAllKeepsEverything(t *testing.T) {
	tc := startCluster(t, 3, nil)
	for i := range 50 {
		mustCommit(t, tc.peers[i%3], pinset.PinOp(pintest.Plain(i)))
	}
	for _, m := range tc.peers {
		m.stop()
	}
	for _, m := range tc.peers {
		m.start()
		if !m.HasState() {
			t.Errorf("peer %s has lost its state", m.id)
		}
	}
	tc.awaitReady()
	for i, m := range tc.peers {
		if n := len(pintest.List(t, m.Local())); n != 50 {
			t.Errorf("peer %d: %d pins, want 50", i, n)
		}
	}
	mustCommit(t, tc.peers[1], pinset.PinOp(pintest.Plain(50)))
}

func TestDistantFollowerGetsASnapshot(t *testing.T) {
	tc := startCluster(t, 3, func(o *Options) {
		o.SnapshotEntries, o.TrailingEntries, o.SnapshotInterval = 20, 5, 50*time.Millisecond
		o.snapshotWeight = 20 * minEntryWeight
		// The log serves deleted entries until their file is gone.
		o.SegmentBytes = 4096
	})
	_, followers := tc.leader()
	late := followers[0]
	mustCommit(t, late, pinset.PinOp(pintest.Plain(0)))
	late.stop()
	for i := 1; i < 200; i++ {
		mustCommit(t, followers[1], pinset.PinOp(pintest.Plain(i)))
	}
	eventually(t, func() bool {
		leader, _ := tc.leader()
		first, err := leader.stores.log.FirstIndex()
		return err == nil && first > 100
	})
	late.start()
	// Next reports All, because the snapshot does not list single pins.
	for {
		ch, err := late.Next(limit(t))
		if err != nil {
			t.Fatal(err)
		}
		if ch.All {
			break
		}
	}
	tc.awaitReady()
	if n := len(pintest.List(t, late.Local())); n != 200 {
		t.Errorf("%d pins, want 200", n)
	}
	mustCommit(t, late, pinset.UnpinOp(pintest.Cid(3)))
}

// A peer that has lost its state directory rebuilds the state from its snapshot and log.
func TestLostStateIsRebuilt(t *testing.T) {
	tc := startCluster(t, 1, func(o *Options) { o.TrailingEntries = 1 })
	m := tc.peers[0]
	for i := range 10 {
		mustCommit(t, m, pinset.PinOp(pintest.Plain(i)))
	}
	testkit.Must(t, compactNow(m.Consensus))
	mustCommit(t, m, pinset.PinOp(pintest.Plain(10)))
	m.stop()
	testkit.Must(t, os.RemoveAll(m.opts.Dir+"/"+stateDir))
	m.start()
	tc.awaitReady()
	if n := len(pintest.List(t, m.Local())); n != 11 {
		t.Errorf("%d pins, want 11", n)
	}
}

func TestNext(t *testing.T) {
	tc := startCluster(t, 3, nil)
	mustCommit(t, tc.peers[0], pinset.PinOp(pintest.Plain(1)), pinset.PinOp(pintest.Plain(2)))
	for i, m := range tc.peers {
		seen := make(map[clusterapi.Cid]bool)
		for len(seen) < 2 {
			ch, err := m.Next(limit(t))
			if err != nil || ch.All {
				t.Fatalf("peer %d: got %+v, %v", i, ch, err)
			}
			for _, c := range ch.CIDs {
				seen[c] = true
			}
		}
	}
	// A restart replays no entry that was already applied.
	m := tc.peers[0]
	m.stop()
	m.start()
	tc.awaitReady()
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	if ch, err := m.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after a restart: got %+v, %v", ch, err)
	}
}
