// Package lease lets a peer read some replicated values without a round trip to the leader.
// Package space marks these values as leased: credentials, names, denials and bucket settings.
//
// A peer calls the leader, applies all earlier changes, and then trusts its state for [Duration]. A
// change of a leased value is acknowledged once every member with a lease has applied it, or its
// lease has expired. Only requests renew a lease, so an absent member delays no change.
//
// Promise: while a peer holds its lease, it has every acknowledged change of a leased value.
//
// Not promised: anything about a peer without a lease. [Lease.Ensure] refuses then, while
// [Lease.Await] and [Lease.EnsureUnlessLeaderless] let a peer without a leader use its last known
// state.
//
// Start reading at [Lease.Renew] and [Lease.AwaitMembers].
package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// Duration is the length of a lease. It starts just before the peer calls the leader. Members of
	// the previous release use the same length, so it must not change.
	Duration = 2 * time.Second
	// expiry is Duration with a margin for peers with slower clocks.
	expiry = Duration + Duration/10
	// barrierTimeout bounds a call to the leader.
	barrierTimeout = 5 * time.Second
	// overdueAfter is how long a renewal may take before it is overdue. It covers a usual election.
	overdueAfter = 1500 * time.Millisecond
	// retryPause is the pause between two attempts of a renewal, and the unit in which overdueAfter is
	// counted.
	retryPause = 100 * time.Millisecond
)

// Cluster is the consensus as a lease needs it.
type Cluster interface {
	// Barrier waits until this peer has applied every acknowledged change.
	Barrier(ctx context.Context) error
	// WaitApplied waits until this peer has applied a log entry.
	WaitApplied(ctx context.Context, index uint64) error
	// LastLeased returns the last applied entry that may have changed a leased value.
	LastLeased() uint64
	// HasLeader reports whether this peer knows a leader.
	HasLeader() bool
	// Others returns the members except this peer.
	Others() []peer.ID
	// Connected reports whether this peer has a connection to a member.
	Connected(member peer.ID) bool
	// Remaining returns the result of [Grants.Remaining] on the leader.
	Remaining(ctx context.Context, members []peer.ID) ([]time.Duration, error)
	// Confirm returns the result of [Lease.Confirm] on a member.
	Confirm(ctx context.Context, member peer.ID, index uint64) error
	// Expect calls [Lease.Expect] on a member.
	Expect(ctx context.Context, member peer.ID)
}

// Lease is one peer's lease. Any goroutine may call its methods.
type Lease struct {
	cluster Cluster
	now     func() time.Time

	mu     sync.Mutex // held while caches are updated, and while held is replaced
	caches []func(context.Context) error
	held   atomic.Pointer[grant]

	expected atomic.Pointer[announcement] // the latest announced change of a name

	renewNow chan struct{} // signals Serve to renew the lease
	overdue  atomic.Bool   // the running renewal has outlasted overdueAfter, or cannot succeed
	changed  syncs.Broadcast
}

// grant is the result of one renewal.
type grant struct {
	since time.Time // start of the lease; zero before the first renewal
}

// New returns a lease that is not held yet. now is this machine's clock. The caller runs Serve.
func New(c Cluster, now func() time.Time) *Lease {
	l := &Lease{cluster: c, now: now, renewNow: make(chan struct{}, 1)}
	l.held.Store(&grant{})
	return l
}

// AddCache registers a cache of leased values, such as compiled rules. update must bring it up to
// date with this peer's applied state, and be cheap if nothing has changed.
func (l *Lease) AddCache(update func(context.Context) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.caches = append(l.caches, update)
}

// updateCaches brings the caches up to date. A caller's context may show an earlier state, so it is
// not used.
func (l *Lease) updateCaches() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, update := range l.caches {
		if err := update(context.Background()); err != nil {
			return err
		}
	}
	return nil
}

// Renew calls the leader, and starts a new lease. This peer then has every change that was
// acknowledged before the call. The errors are those of Barrier and of the caches.
func (l *Lease) Renew(ctx context.Context) error {
	next := &grant{since: l.now()}
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if err := l.cluster.Barrier(ctx); err != nil {
		return err
	}
	if err := l.updateCaches(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if next.since.After(l.held.Load().since) {
		l.held.Store(next)
		l.changed.Wake()
	}
	return nil
}

// isHeld reports whether this peer has a lease. From the middle of the lease on, it requests the
// next one.
func (l *Lease) isHeld() bool {
	since, now := l.held.Load().since, l.now()
	if within(since, now, Duration/2) {
		return true
	}
	syncs.Notify(l.renewNow)
	return within(since, now, Duration)
}

// within reports whether less than d has passed, by both clocks. The monotonic clock stops while a
// machine is suspended, and the wall clock may be set.
func within(since, now time.Time, d time.Duration) bool {
	if since.IsZero() {
		return false
	}
	passed, shown := now.Sub(since), now.Round(0).Sub(since.Round(0))
	return passed < d && shown < d && shown >= 0
}

// Ensure returns nil once this peer has every acknowledged change of a leased value. It fails like
// Renew.
func (l *Lease) Ensure(ctx context.Context) error {
	if l.isHeld() {
		return nil
	}
	return l.Renew(ctx)
}

// Await waits until this peer holds its lease, or the renewal is overdue. Only the first requests
// of an outage wait.
func (l *Lease) Await(ctx context.Context) {
	if l.isHeld() || l.overdue.Load() {
		return
	}
	for changed := l.changed.Next(); !l.isHeld() && !l.overdue.Load(); changed = l.changed.Next() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// Revision returns a number that changes with the leased values. usable reports that
// EnsureUnlessLeaderless would return nil without a wait.
func (l *Lease) Revision() (revision uint64, usable bool) {
	held := l.isHeld()
	revision = l.cluster.LastLeased() // read after isHeld, because a renewal may raise it
	return revision, held && !l.expects(revision) || l.overdue.Load() && !l.cluster.HasLeader()
}

// EnsureUnlessLeaderless returns nil once this peer has every acknowledged change of a leased
// value, or has lost its leader. It fails if the peer has a leader and cannot catch up in time.
func (l *Lease) EnsureUnlessLeaderless(ctx context.Context) error {
	l.Await(ctx)
	if l.usable() {
		return nil
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	watching.Go(func() { // stop waiting if the leader is lost meanwhile
		for syncs.Sleep(ctx, retryPause) && !l.usable() {
		}
		cancel()
	})
	err := l.Renew(ctx)
	if err != nil {
		<-ctx.Done() // an immediate failure means no leader, which makes the renewal overdue
	}
	if err == nil || l.usable() {
		return nil
	}
	return fmt.Errorf("catch up with the cluster: %w", err)
}

func (l *Lease) usable() bool {
	_, usable := l.Revision()
	return usable
}

// Serve renews the lease for requests until ctx ends.
func (l *Lease) Serve(ctx context.Context) {
	defer l.setOverdue(true)
	ctx, loop := loops.Start(ctx, "renew the lease", loops.Quick)
	defer loop.Stop()
	for loop.Await(ctx, nil, l.renewNow) {
		if !within(l.held.Load().since, l.now(), Duration/2) {
			l.renewWithRetries(ctx)
			l.setOverdue(false)
		}
	}
}

// renewWithRetries tries to renew the lease until it succeeds or ctx ends.
func (l *Lease) renewWithRetries(ctx context.Context) {
	var counting sync.WaitGroup
	defer counting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	counting.Go(func() {
		// Count pauses instead of time, so that a suspension of the process causes no timeout.
		for range overdueAfter / retryPause {
			if !syncs.Sleep(ctx, retryPause) {
				return
			}
		}
		l.setOverdue(true)
	})
	for {
		err := l.Renew(ctx)
		if err == nil && within(l.held.Load().since, l.now(), Duration) {
			return
		}
		if err != nil && !errors.Is(err, context.DeadlineExceeded) { // no leader is expected
			l.setOverdue(true)
		}
		if !syncs.Sleep(ctx, retryPause) {
			return
		}
	}
}

func (l *Lease) setOverdue(overdue bool) {
	l.overdue.Store(overdue)
	l.changed.Wake()
}
