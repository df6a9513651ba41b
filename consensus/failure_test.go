package consensus

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.uber.org/goleak"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// The leader vanishes while all survivors write. No acknowledged pin may be lost, none refused, and
// none applied twice.
func TestLeaderDies(t *testing.T) {
	t.Parallel()
	tc := startCluster(t, 3, nil)
	leader, followers := tc.leader()
	var written atomic.Int64
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for i, m := range followers {
		wg.Go(func() {
			for n := i * 100000; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				mustPinAndUnpin(t, m, n)
				written.Add(1)
			}
		})
	}
	eventually(t, func() bool { return written.Load() > 20 })
	leader.stop()
	died := time.Now()
	at := written.Load()
	eventually(t, func() bool { return written.Load() > at+20 })
	t.Logf("20 writes after the leader's death took %v", time.Since(died))
	leader.start()
	tc.awaitReady()
	close(stop)
	wg.Wait()
	tc.check()
	if n := len(pintest.List(t, leader.Local())); int64(n) != written.Load() {
		t.Errorf("%d pins, want %d", n, written.Load())
	}
}

// mustPinAndUnpin pins two CIDs and unpins one. The result of the unpin shows whether an entry was
// applied twice.
func mustPinAndUnpin(t testing.TB, m *member, n int) {
	for _, op := range []pinset.Op{pinset.PinOp(pintest.Plain(n)), pinset.UnpinOp(pintest.Cid(n)),
		pinset.PinOp(pintest.Plain(n))} {
		done, err := m.Commit(limit(t), CommitOptions{}, op)
		if err == nil {
			err = done.Errs[0]
		}
		if err != nil {
			t.Errorf("operation %d on pin %d: %v", op.Kind, n, err)
		}
	}
}

// Connections break again and again. Retried entries are applied once.
func TestConnectionsBreak(t *testing.T) {
	t.Parallel()
	tc := startCluster(t, 3, nil)
	var wg sync.WaitGroup
	var written atomic.Bool // since the last break
	stop := make(chan struct{})
	wg.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(30 * time.Millisecond):
			}
			if !written.Swap(false) { // a slow machine would never finish a handshake
				continue
			}
			h := tc.peers[i%3].host
			if err := h.Network().ClosePeer(tc.peers[(i+1)%3].id); err != nil {
				t.Log(err)
			}
		}
	})
	var writers sync.WaitGroup
	for i, m := range tc.peers {
		writers.Go(func() {
			for n := range 30 {
				mustPinAndUnpin(t, m, i*1000+n)
				written.Store(true)
			}
		})
	}
	writers.Wait()
	close(stop)
	wg.Wait()
	tc.check()
	if n := len(pintest.List(t, tc.peers[0].Local())); n != 90 {
		t.Errorf("%d pins, want 90", n)
	}
}

// Without a majority, a proposed operation has an unknown outcome. When the majority is back, all
// peers agree on one.
func TestLostMajority(t *testing.T) {
	t.Parallel()
	tc := startCluster(t, 3, nil)
	leader, followers := tc.leader()
	for _, m := range followers {
		m.stop()
	}
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), time.Second)
	defer cancel()
	_, err := leader.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(1)))
	withdrawn := []int{2}
	switch {
	case errors.Is(err, ErrUnknownOutcome):
	case errors.Is(err, ErrNoLeader), errors.Is(err, context.DeadlineExceeded):
		withdrawn = append(withdrawn, 1) // the leader had stepped down before the call
	default:
		t.Errorf("got error %v", err)
	}
	eventually(t, func() bool { return leader.Status().Leader == "" })
	ctx, cancel = context.WithTimeout(authz.AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	if _, err := leader.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(2))); !errors.Is(err,
		context.DeadlineExceeded) ||
		errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("a call that never left: got error %v", err)
	}
	if err := leader.Barrier(ctx); err == nil {
		t.Error("a barrier passed without a majority")
	}
	for _, m := range followers {
		m.start()
	}
	mustCommit(t, followers[0], pinset.PinOp(pintest.Plain(3)))
	for _, n := range withdrawn {
		if has, err := followers[0].Local().Has(t.Context(), pintest.Cid(n)); has || err != nil {
			t.Errorf("the withdrawn operation %d was applied: %v", n, err)
		}
	}
}

// A peer that knows why it is in no cluster returns that reason at once. It waits for a leader as
// soon as it finds a cluster.
func TestOutside(t *testing.T) {
	reason := errors.New("waiting for others")
	tc := openPeers(t, 1, func(o *Options) {
		o.CommitTimeout, o.NotMemberReason = time.Hour, func() error { return reason }
	})
	m := tc.peers[0]
	ctx := authz.AsOperator(t.Context())
	_, commitErr := m.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(1)))
	_, peersErr := m.RaftConfig.Peers(t.Context())
	for what, err := range map[string]error{
		"commit": commitErr, "barrier": m.Barrier(ctx), "add peer": m.AddPeer(ctx, pintest.Peer(1)),
		"peers": peersErr,
	} {
		if !errors.Is(err, ErrNotMember) || !errors.Is(err, reason) {
			t.Errorf("%s: %v", what, err)
		}
	}
	testkit.Must(t, m.Bootstrap([]peer.ID{m.id}))
	<-m.Ready(t.Context())
	mustCommit(t, m, pinset.PinOp(pintest.Plain(1)))
}

func TestWithoutLeader(t *testing.T) {
	tc := openPeers(t, 1, func(o *Options) { o.CommitTimeout, o.QueueOps = 200*time.Millisecond, 4 })
	m := tc.peers[0]
	if m.HasState() {
		t.Error("a fresh peer claims to have state")
	}
	if _, err := m.Commit(authz.AsOperator(t.Context()), CommitOptions{},
		pinset.PinOp(pintest.Plain(1))); !errors.Is(err,
		ErrNoLeader) {
		t.Errorf("commit: %v", err)
	}
	if err := m.Barrier(t.Context()); !errors.Is(err, ErrNoLeader) {
		t.Errorf("barrier: %v", err)
	}
	if err := m.AddPeer(authz.AsOperator(t.Context()), pintest.Peer(1)); !errors.Is(err, ErrNoLeader) {
		t.Errorf("add peer: %v", err)
	}
	if ids, err := m.RaftConfig.Peers(t.Context()); !errors.Is(err, ErrNotMember) {
		t.Errorf("peers: %v, %v", ids, err)
	}
	if err := m.Leadership.Handover(t.Context()); err != nil {
		t.Errorf("handover: %v", err)
	}
	select {
	case <-m.Ready(t.Context()):
		t.Error("ready without a cluster")
	default:
	}
}

func TestOverload(t *testing.T) {
	tc := openPeers(t, 1, func(o *Options) { o.QueueOps = 4 })
	m := tc.peers[0]
	waiting := make(chan error, 10)
	commit := func(ctx context.Context, n int) {
		_, err := m.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(n)),
			pinset.PinOp(pintest.Plain(n+1)))
		waiting <- err
	}
	queued := func(ops int) func() bool {
		return func() bool {
			m.proposer.queue.mu.Lock()
			defer m.proposer.queue.mu.Unlock()
			return m.proposer.queue.ops == ops
		}
	}
	ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	go commit(ctx, 0)
	eventually(t, queued(2))
	go commit(limit(t), 10)
	eventually(t, queued(4))
	if _, err := m.Commit(authz.AsOperator(t.Context()), CommitOptions{},
		pinset.PinOp(pintest.Plain(20))); !errors.Is(err,
		ErrOverloaded) {
		t.Errorf("full queue: %v", err)
	}
	// A cancelled call leaves the queue and is never proposed.
	cancel()
	if err := <-waiting; !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("cancelled: %v", err)
	}
	eventually(t, queued(2))
	testkit.Must(t, m.Bootstrap(tc.ids()))
	if err := <-waiting; err != nil {
		t.Errorf("after the overload: %v", err)
	}
	if n := len(pintest.List(t, m.Local())); n != 2 {
		t.Errorf("%d pins, want 2", n)
	}
}

func TestHandover(t *testing.T) {
	tc := startCluster(t, 3, nil)
	leader, followers := tc.leader()
	if err := followers[0].Leadership.Handover(limit(t)); err != nil {
		t.Errorf("on a follower: %v", err)
	}
	begin := time.Now()
	testkit.Must(t, leader.Leadership.Handover(limit(t)))
	mustCommit(t, leader, pinset.PinOp(pintest.Plain(1)))
	t.Logf("handover and a commit through the next leader took %v", time.Since(begin))
	if next, _ := tc.leader(); next == leader {
		t.Error("the leader is still the same")
	}
}

func TestMembers(t *testing.T) {
	tc := openPeers(t, 4, nil)
	founders := tc.ids()[:3]
	testkit.Must(t, tc.peers[0].Bootstrap(founders))
	for _, m := range tc.peers[1:3] { // the first founder may have reached them already
		if err := m.Bootstrap(founders); err != nil && !errors.Is(err, ErrHasState) {
			t.Fatal(err)
		}
	}
	if err := tc.peers[0].Bootstrap(tc.ids()); !errors.Is(err, ErrHasState) {
		t.Errorf("second bootstrap: %v", err)
	}
	joiner := tc.peers[3]
	if _, err := joiner.RaftConfig.Peers(t.Context()); !errors.Is(err, ErrNotMember) {
		t.Errorf("peers of a stranger: %v", err)
	}
	mustCommit(t, tc.peers[1], pinset.PinOp(pintest.Plain(1)))
	if tc.peers[0].RaftConfig.IsMember(joiner.id) {
		t.Error("a stranger is trusted")
	}
	for range 2 {
		testkit.Must(t, tc.peers[1].AddPeer(limit(t), joiner.id))
	}
	tc.awaitReady()
	ids, err := joiner.RaftConfig.Peers(t.Context())
	if err != nil || !sameIDs(ids, tc.ids()) {
		t.Errorf("peers %v, %v, want %v", ids, err, tc.ids())
	}
	if !joiner.RaftConfig.IsMember(tc.peers[0].id) || len(pintest.List(t, joiner.Local())) != 1 {
		t.Error("the new member has not caught up")
	}
	tc.check()

	// The leader removes itself, and a follower removes another member.
	leader, followers := tc.leader()
	testkit.Must(t, leader.RmPeer(limit(t), leader.id))
	eventually(t, func() bool {
		ids, err := followers[0].RaftConfig.Peers(t.Context())
		return err == nil && len(ids) == 3 && !slices.Contains(ids, leader.id)
	})
	leader.stop()
	for range 2 {
		testkit.Must(t, followers[0].RmPeer(limit(t), followers[1].id))
	}
	followers[1].stop()
	mustCommit(t, followers[2], pinset.PinOp(pintest.Plain(2)))
	tc.check()
	if err := followers[0].RmPeer(limit(t), "no peer ID"); !errors.Is(err, ErrInvalid) && err != nil {
		t.Errorf("removing nonsense: %v", err)
	}
}

func sameIDs(a, b []peer.ID) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(a, b)
}

func TestOnlyMemberCannotBeRemoved(t *testing.T) {
	tc := startCluster(t, 1, nil)
	m := tc.peers[0]
	if err := m.RmPeer(limit(t), m.id); !errors.Is(err, ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
	mustCommit(t, m, pinset.PinOp(pintest.Plain(1)))
	if err := m.Leadership.Handover(limit(t)); err != nil {
		t.Errorf("handover: %v", err)
	}
}

func TestClose(t *testing.T) {
	hosts := testHosts(t, 1)
	// The host's own stream handlers come and go; ours must all end.
	ignore := goleak.IgnoreCurrent()
	o := Options{Dir: filepath.Join(t.TempDir(), "made", "on", "demand"), Host: hosts[0],
		Logger: pintest.Logger(), Heartbeat: 100 * time.Millisecond}
	c, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(o); err == nil {
		t.Error("a directory in use was opened again")
	}
	testkit.Must(t, c.Bootstrap([]peer.ID{hosts[0].ID()}))
	if _, err := c.Commit(limit(t), CommitOptions{}, pinset.PinOp(pintest.Plain(1))); err != nil {
		t.Fatal(err)
	}
	next := make(chan error, 1)
	go func() {
		for {
			if _, err := c.Next(authz.AsOperator(context.Background())); err != nil {
				next <- err
				return
			}
		}
	}()
	for range 2 {
		testkit.Must(t, c.Close())
	}
	if err := <-next; !errors.Is(err, ErrClosed) {
		t.Errorf("next: %v", err)
	}
	checkClosed(t, c)
	goleak.VerifyNone(t, ignore,
		// The host starts this one at some later time.
		goleak.IgnoreTopFunction(
			"github.com/libp2p/go-libp2p/p2p/protocol/identify.(*idService).loop.func1"))
}

// checkClosed calls methods that must fail after Close.
func checkClosed(t *testing.T, c *Consensus) {
	t.Helper()
	_, commitErr := c.Commit(authz.AsOperator(t.Context()), CommitOptions{},
		pinset.PinOp(pintest.Plain(2)))
	_, getErr := c.Local().Get(t.Context(), pintest.Cid(1))
	for what, err := range map[string]error{
		"commit": commitErr, "get": getErr, "barrier": c.Barrier(t.Context()),
		"add peer":     c.AddPeer(authz.AsOperator(t.Context()), pintest.Peer(1)),
		"bootstrap":    c.Bootstrap([]peer.ID{pintest.Peer(1)}),
		"wait applied": c.WaitApplied(t.Context(), 1<<40),
	} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("%s after close: %v", what, err)
		}
	}
	if s := c.Status(); s.State != "Shutdown" {
		t.Errorf("status %+v", s)
	}
}

// A state without its log would skip entries of the next cluster.
func TestForeignStateIsRefused(t *testing.T) {
	tc := startCluster(t, 1, nil)
	m := tc.peers[0]
	mustCommit(t, m, pinset.PinOp(pintest.Plain(1)))
	m.stop()
	testkit.Must(t, os.RemoveAll(filepath.Join(m.opts.Dir, logDir)))
	if _, err := Open(m.opts); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestOptionsReportAllFaults(t *testing.T) {
	_, err := Open(Options{Heartbeat: time.Nanosecond, InFlight: 1000})
	joined, ok := errors.Unwrap(err).(interface{ Unwrap() []error })
	if !ok || len(joined.Unwrap()) != 4 {
		t.Errorf("got %v, want four faults", err)
	}
}
