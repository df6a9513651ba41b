package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

const (
	// leaseDuration is how long a peer trusts its cached credentials. The period starts just before it
	// queries the leader.
	leaseDuration = 2 * time.Second
	// trustOver is trust plus a margin for peers with slower clocks.
	trustOver = leaseDuration + leaseDuration/10
	// askTimeout is the timeout for the query to the leader.
	askTimeout = 5 * time.Second
)

// Values is the replicated state.
type Values interface {
	records.State
	// Usage returns the pins and bytes of an account.
	Usage(ctx context.Context, account string) (pinset.Account, error)
}

// Peers connects to the members of the cluster.
type Peers interface {
	link.Members
	// Now returns the cluster time, derived from all members' clocks. Credentials expire by it.
	Now() time.Time
}

// Registry caches the credentials of the cluster.
//
// A check sees every acknowledged revocation without a round trip. Each peer periodically queries
// the leader, applies all earlier changes, and then trusts its cache for a fixed lease. A change is
// acknowledged once all members have applied it, or a full lease has passed since its commit. By
// then no peer trusts the old credentials.
type Registry struct {
	values Values
	peers  Peers
	logger *slog.Logger
	now    func() time.Time // of this machine

	mu    sync.Mutex // held while known is replaced
	seen  uint64     // log index of known
	known atomic.Pointer[known]
	aged  chan struct{} // signals Serve to query the leader before the lease expires

	running running
	applied *link.Question[logIndex, struct{}]

	issuer  atomic.Pointer[string] // of this peer's OpenID Connect provider
	asks    atomic.Bool            // this peer's settings ask for tenants
	compare chan struct{}          // signals Serve to compare both with the cluster's records
}

// known is a snapshot and the start of its lease.
type known struct {
	snapshot *snapshot
	since    time.Time // zero: not trusted yet
}

// OpenRegistry reads the credentials that this peer has applied.
func OpenRegistry(values Values, peers Peers, logger *slog.Logger) (*Registry, error) {
	r := &Registry{values: values, peers: peers, logger: logger, now: time.Now,
		aged: make(chan struct{}, 1), compare: make(chan struct{}, 1)}
	r.running.requests = make(map[*inFlight]struct{})
	empty, _ := newSnapshot(nil) // it has the operator's account
	r.known.Store(&known{snapshot: empty})
	if _, err := r.read(context.Background(), time.Time{}); err != nil {
		return nil, fmt.Errorf("read the credentials of the cluster: %w", err)
	}
	r.applied = link.NewQuestion(peers, "/node/access/known", 0, r.awaitApplied)
	return r, nil
}

// Serve keeps the credentials up to date until ctx ends, and then returns nil. Without it, checks
// are only slower.
func (r *Registry) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return records.Follow(ctx, r.values, space.Access, r.logger, func(ctx context.Context) error {
			_, err := r.read(ctx, time.Time{})
			return err
		})
	})
	g.Go(func() error { return r.shareSettings(ctx) })
	g.Go(func() error { return r.renew(ctx) })
	g.Go(func() error { return r.expire(ctx) })
	return g.Wait()
}

// renew queries the leader halfway through the lease.
func (r *Registry) renew(ctx context.Context) error {
	for {
		select {
		case <-r.aged:
		case <-ctx.Done():
			return nil
		}
		if _, err := r.refresh(ctx); err != nil && ctx.Err() == nil {
			r.logger.Debug("could not confirm the credentials of the cluster", "error", err)
		}
	}
}

// cached returns the credentials that this peer has applied. They may be outdated.
func (r *Registry) cached() *snapshot { return r.known.Load().snapshot }

// exist reports whether this peer has applied any credential. It does not wait for Serve, because
// the first one must end open access immediately. So does a failed read.
func (r *Registry) exist() bool {
	if r.cached().exists {
		return true
	}
	now, err := r.read(context.Background(), time.Time{})
	return err != nil || now.exists
}

// current returns credentials with all revocations that were acknowledged before the call.
func (r *Registry) current(ctx context.Context) (*snapshot, error) {
	k, now := r.known.Load(), r.now()
	if !within(k.since, now, leaseDuration) {
		return r.refresh(ctx)
	}
	if !within(k.since, now, leaseDuration/2) {
		syncs.Notify(r.aged)
	}
	return k.snapshot, nil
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

// refresh returns credentials with all changes that were acknowledged before the call.
func (r *Registry) refresh(ctx context.Context) (*snapshot, error) {
	since := r.now()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := r.values.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("query the credentials of the cluster: %w", err)
	}
	return r.read(ctx, since)
}

// read loads the applied credentials. It restarts their lease at since, if that extends it.
func (r *Registry) read(ctx context.Context, since time.Time) (*snapshot, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := known{snapshot: r.cached(), since: r.known.Load().since}
	if since.After(next.since) {
		next.since = since
	}
	at, err := r.lastChange()
	if err != nil {
		return nil, err
	}
	if at > r.seen {
		values, err := r.values.Values(consensus.WithStale(ctx), space.Access)
		if err != nil {
			return nil, fmt.Errorf("read the credentials of the cluster: %w", err)
		}
		var faults []error
		next.snapshot, faults = newSnapshot(values)
		if len(faults) > 0 {
			r.logger.Warn("some credentials of the cluster cannot be read", "error", errors.Join(faults...))
		}
		r.seen = at
	}
	before := r.cached()
	r.known.Store(&next)
	if next.snapshot != before {
		r.running.cut(next.snapshot, r.peers.Now())
		syncs.Notify(r.compare)
	}
	return next.snapshot, nil
}

// lastChange returns the log index of the latest applied change. It does not wait.
func (r *Registry) lastChange() (uint64, error) {
	past, cancel := context.WithCancel(context.Background())
	cancel()
	at, err := r.values.NextValues(past, space.Access, r.seen)
	if errors.Is(err, context.Canceled) {
		return r.seen, nil
	}
	return at, err
}
