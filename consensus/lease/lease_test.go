package lease

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
)

// fakeCluster is a cluster of this peer and one other member, in virtual time.
type fakeCluster struct {
	Grants
	leaderless, lagging, silent, leaderGone atomic.Bool
	// The other member is connected; has joined in an entry that this peer has not applied.
	connected, joined atomic.Bool

	barriers, announcements atomic.Int64
	changes                 atomic.Uint64
}

const other = peer.ID("other")

func (c *fakeCluster) Barrier(ctx context.Context) error {
	c.barriers.Add(1)
	for c.leaderless.Load() || c.lagging.Load() {
		if time.Sleep(10 * time.Millisecond); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

func (c *fakeCluster) LastLeased() uint64              { return c.changes.Load() }
func (c *fakeCluster) Expect(context.Context, peer.ID) { c.announcements.Add(1) }
func (c *fakeCluster) HasLeader() bool                 { return !c.leaderless.Load() }
func (c *fakeCluster) Connected(peer.ID) bool          { return c.connected.Load() }

func (c *fakeCluster) WaitApplied(context.Context, uint64) error {
	if c.joined.Load() {
		time.Sleep(retryPause)
		c.joined.Store(false)
	}
	return nil
}

func (c *fakeCluster) Others() []peer.ID {
	if c.joined.Load() {
		return nil
	}
	return []peer.ID{other}
}

func (c *fakeCluster) Remaining(_ context.Context, members []peer.ID) ([]time.Duration, error) {
	if c.leaderGone.Load() {
		return nil, errors.New("no leader")
	}
	return c.Grants.Remaining(1, members), nil
}

func (c *fakeCluster) Confirm(context.Context, peer.ID, uint64) error {
	if c.silent.Load() {
		return errors.New("no answer")
	}
	return nil
}

// withCluster runs a test with a served lease.
func withCluster(t *testing.T, test func(*testing.T, *fakeCluster, *Lease)) {
	synctest.Test(t, func(t *testing.T) {
		w := new(fakeCluster)
		l := New(w, time.Now)
		var serving sync.WaitGroup
		serving.Go(func() { l.Serve(t.Context()) })
		t.Cleanup(serving.Wait)
		test(t, w, l)
	})
}

func timed(t *testing.T, f func(context.Context) error) (time.Duration, error) {
	began := time.Now()
	err := f(t.Context())
	return time.Since(began), err
}

// A change waits for a member only as long as its lease may last.
func TestSettle(t *testing.T) {
	for name, c := range map[string]struct {
		key   string
		calls time.Duration // ago
		facts string
		want  time.Duration
	}{
		"all confirm":               {"name/a", 0, "", 0},
		"a value without a lease":   {"object/a", 0, "silent", 0},
		"a silent member":           {"deny/a", 0, "silent", expiry},
		"silent for a second":       {"ipns/a", time.Second, "silent", 1200 * time.Millisecond},
		"down for long":             {"access/a", time.Minute, "silent", 0},
		"the leader cannot tell":    {"name/a", time.Minute, "silent leaderGone", expiry},
		"a member just joined":      {"name/a", 0, "silent joined", expiry},
		"an idle member and a name": {"name/a", time.Minute, "silent connected", 0},
		"an idle member and a user": {"access/a", time.Minute, "silent connected", expiry},
	} {
		test := func(t *testing.T, w *fakeCluster, l *Lease) {
			w.Record(1, other)
			time.Sleep(c.calls)
			facts := map[string]*atomic.Bool{"silent": &w.silent, "leaderGone": &w.leaderGone,
				"connected": &w.connected, "joined": &w.joined}
			for fact := range strings.FieldsSeq(c.facts) {
				facts[fact].Store(true)
			}
			took, err := timed(t, func(ctx context.Context) error {
				return l.AwaitMembers(ctx, 1, []pinset.Op{pinset.DelValueOp(c.key)})
			})
			if took != c.want || err != nil {
				t.Errorf("took %s, want %s; error %v", took, c.want, err)
			}
		}
		t.Run(name, func(t *testing.T) { withCluster(t, test) })
	}
}

// Any member may have a lease from the previous leader.
func TestNewLeaderAssumesLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Grants
		g.Record(1, other)
		time.Sleep(time.Minute)
		g.Record(3, "self")
		time.Sleep(time.Second)
		if got := g.Remaining(3, []peer.ID{other})[0]; got != expiry-time.Second {
			t.Errorf("the lease may last for %s", got)
		}
	})
}

// Steady requests never wait, and cost one call a second. An idle peer makes none.
func TestRenewal(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster, l *Lease) {
		var updates atomic.Int64
		l.AddCache(func(context.Context) error { updates.Add(1); return nil })
		l.Await(t.Context())
		for range 100 {
			if _, usable := l.Revision(); !usable {
				t.Fatal("the lease has expired between two requests")
			}
			time.Sleep(retryPause)
		}
		time.Sleep(time.Hour)
		if n := c.barriers.Load(); n != 10 || updates.Load() != n {
			t.Errorf("%d questions and %d updates for ten seconds of requests", n, updates.Load())
		}
	})
}

// A peer without a lease uses its last known state only if it has no leader.
func TestWithoutALease(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster, l *Lease) {
		c.leaderless.Store(true)
		for _, want := range []time.Duration{overdueAfter, 0} {
			if took, err := timed(t, l.EnsureUnlessLeaderless); took != want || err != nil {
				t.Errorf("without a leader: took %s, want %s; error %v", took, want, err)
			}
		}
		if l.Ensure(t.Context()) == nil {
			t.Error("credentials are trusted without a leader")
		}
		c.lagging.Store(true)
		c.leaderless.Store(false)
		if _, usable := l.Revision(); usable || l.EnsureUnlessLeaderless(t.Context()) == nil {
			t.Error("a peer that lags behind its leader resolves names")
		}
		c.lagging.Store(false)
		time.Sleep(time.Minute) // it recovers without a request
		c.leaderless.Store(true)
		time.AfterFunc(time.Second, func() { c.leaderless.Store(false) })
		if took, err := timed(t, l.EnsureUnlessLeaderless); took < time.Second || err != nil {
			t.Errorf("a short election was not waited out: took %s; error %v", took, err)
		}
	})
}

// Each request calls the leader while a new version is on its way, or until it is overdue.
func TestAnnouncedChange(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster, l *Lease) {
		c.connected.Store(true)
		for i, end := range []func(){func() { c.changes.Add(1) }, func() { time.Sleep(Duration) }} {
			l.Await(t.Context())
			l.Announce(t.Context(), []pinset.Op{pinset.DelValueOp("name-log/a")})
			l.Announce(t.Context(), []pinset.Op{pinset.DelValueOp("name/a")})
			if _, usable := l.Revision(); usable || c.announcements.Load() != int64(i+1) {
				t.Errorf("usable %t after %d announcements", usable, c.announcements.Load())
			}
			end()
			l.Await(t.Context())
			if _, usable := l.Revision(); !usable {
				t.Error("the announcement does not end")
			}
		}
	})
}

func TestWithin(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		since time.Time
		want  bool
	}{
		"never":                       {time.Time{}, false},
		"now":                         {now, true},
		"a second ago":                {now.Add(-time.Second), true},
		"too long ago":                {now.Add(-Duration), false},
		"the clock on the wall alone": {now.Add(-Duration).Round(0), false},
		"the clock was set back":      {now.Add(time.Hour).Round(0), false},
	} {
		if got := within(c.since, now, Duration); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
