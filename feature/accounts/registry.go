package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// Values is the replicated state.
type Values interface {
	records.LeasedState
	// UsageWithInterim returns the number of pins and bytes that an account uses.
	UsageWithInterim(ctx context.Context, account string) (pinset.Account, error)
}

// Peers are the members of the cluster.
type Peers interface {
	// ID returns this peer's ID.
	ID() peer.ID
	// MemberNames returns the names of all members, this peer included.
	MemberNames(ctx context.Context) (map[peer.ID]string, error)
	// Now returns the cluster time, derived from all members' clocks. Credentials expire by it.
	Now() time.Time
}

// Registry caches the credentials of the cluster. A check sees every acknowledged revocation
// without a round trip, because the peer trusts the cache only while its lease is valid.
type Registry struct {
	values Values
	peers  Peers
	logger *slog.Logger

	mu          sync.Mutex // held while the cached snapshot is replaced
	cachedIndex uint64     // the log index up to which the cached snapshot is current
	cache       atomic.Pointer[snapshot]

	running requestTracker

	issuer       atomic.Pointer[string] // the URL of this peer's OpenID Connect provider
	wantsTenants atomic.Bool            // this peer's setting access.tenants is on
	// wakeShare wakes shareSettings, which copies this peer's issuer and tenancy setting to the
	// cluster's records.
	wakeShare chan struct{}
}

// OpenRegistry reads the credentials that this peer has applied.
func OpenRegistry(values Values, peers Peers, logger *slog.Logger) (*Registry, error) {
	r := &Registry{values: values, peers: peers, logger: logger, wakeShare: make(chan struct{}, 1)}
	r.running.requests = make(map[*inFlight]struct{})
	// Even the empty snapshot has the operator's account. Without values there are no errors.
	empty, _ := newSnapshot(nil)
	r.cache.Store(empty)
	if err := r.update(context.Background()); err != nil {
		return nil, fmt.Errorf("read the credentials of the cluster: %w", err)
	}
	values.Lease().AddCache(r.update)
	return r, nil
}

// Serve keeps the credentials up to date until ctx ends, and then returns nil.
func (r *Registry) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return records.Follow(ctx, r.values, space.Access, r.logger, "follow the credentials",
			loops.Quick, r.update)
	})
	g.Go(func() error { return r.shareSettings(ctx) })
	g.Go(func() error { return r.expire(ctx) })
	return g.Wait()
}

// update brings the cache up to date with the applied state.
func (r *Registry) update(ctx context.Context) error {
	_, err := r.read(ctx)
	return err
}

// cached returns the credentials that this peer has applied. They may be outdated.
func (r *Registry) cached() *snapshot { return r.cache.Load() }

// hasCredentials reports whether this peer has applied any credential. It reads the state itself
// and does not wait for Serve to update the cache, because the first credential must end anonymous
// access immediately. It also returns true after a failed read.
func (r *Registry) hasCredentials() bool {
	if r.cached().exists {
		return true
	}
	now, err := r.read(context.Background())
	return err != nil || now.exists
}

// current returns credentials with all revocations that were acknowledged before the call.
func (r *Registry) current(ctx context.Context) (*snapshot, error) {
	return r.readAfter(ctx, r.values.Lease().Ensure)
}

// refresh is like current, but always queries the leader. This brings the peer's whole state up to
// date, so that other values can then be read locally too.
func (r *Registry) refresh(ctx context.Context) (*snapshot, error) {
	return r.readAfter(ctx, r.values.Lease().Renew)
}

// readAfter returns the credentials after the given function has brought this peer up to date. If
// ctx allows stale reads, it skips that function.
func (r *Registry) readAfter(ctx context.Context,
	catchUp func(context.Context) error) (*snapshot, error) {
	if consensus.IsStale(ctx) {
		return r.read(ctx)
	}
	if err := catchUp(ctx); err != nil {
		return nil, fmt.Errorf("query the credentials of the cluster: %w", err)
	}
	return r.cached(), nil
}

// read loads the applied credentials.
func (r *Registry) read(ctx context.Context) (*snapshot, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, err := records.LastChange(r.values, space.Access, r.cachedIndex)
	if err != nil {
		return nil, err
	}
	if at == r.cachedIndex {
		return r.cached(), nil
	}
	values, err := r.values.Values(consensus.WithStale(ctx), space.Access)
	if err != nil {
		return nil, fmt.Errorf("read the credentials of the cluster: %w", err)
	}
	next, faults := newSnapshot(values)
	if len(faults) > 0 {
		r.logger.Warn("some credentials of the cluster cannot be read", "error", errors.Join(faults...))
	}
	r.cachedIndex = at
	r.cache.Store(next)
	r.running.cancelRevoked(next, r.peers.Now())
	syncs.Notify(r.wakeShare)
	return next, nil
}
