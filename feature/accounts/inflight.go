package accounts

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/proxy/access"
)

// errRevoked is the cancellation cause of a request whose credential is no longer valid.
var errRevoked = errors.New("the credential is no longer valid")

// expiryInterval is the interval at which running requests are checked for expired credentials.
const expiryInterval = time.Second

// requestTracker tracks in-flight requests, so that they can be cancelled with their credentials.
type requestTracker struct {
	mu       sync.Mutex
	requests map[*inFlight]struct{}
}

type inFlight struct {
	anonymous bool // the request has no credential, because the cluster had none
	key       string
	hash      []byte
	need      access.Scopes
	endless   bool
	seesAll   bool // the caller may see other accounts' data
	cancel    context.CancelCauseFunc
}

// mayContinue reports whether the request is still authorized. An expired credential or newly
// enabled tenancy stops only endless requests, such as streams.
func (f *inFlight) mayContinue(s *snapshot, now time.Time) bool {
	if f.anonymous {
		return !s.exists
	}
	c := s.find(f.key)
	return c != nil && bytes.Equal(c.Hash, f.hash) && c.Scopes.Allows(f.need) &&
		!(f.endless && (c.expired(now) || f.seesAll && s.tenancy.on() && c.owner().Confined))
}

// begin returns a request context that is cancelled if the credential is revoked. The caller must
// call end after the request; end reports whether the request was cancelled for that reason.
func (r *Registry) begin(ctx context.Context, c *credential, need access.Scopes,
	endless bool) (_ context.Context, end func() (cut bool)) {
	return r.track(ctx, &inFlight{key: c.key, hash: c.Hash, need: need, endless: endless,
		seesAll: !authz.OwnerOf(ctx).Tenant})
}

// track registers a running request, with or without a credential. Its results are described at
// Registry.begin.
func (r *Registry) track(ctx context.Context, f *inFlight) (_ context.Context, end func() bool) {
	ctx, cancel := context.WithCancelCause(ctx)
	f.cancel = cancel
	r.running.mu.Lock()
	r.running.requests[f] = struct{}{}
	r.running.mu.Unlock()
	// The credential may have been revoked between its check and this registration.
	if !f.mayContinue(r.cached(), r.peers.Now()) {
		f.cancel(errRevoked)
	}
	return ctx, func() bool {
		r.running.mu.Lock()
		delete(r.running.requests, f)
		r.running.mu.Unlock()
		defer cancel(nil)
		return errors.Is(context.Cause(ctx), errRevoked)
	}
}

// expire cancels endless requests with an expired credential, until ctx ends.
func (r *Registry) expire(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "end the requests of expired credentials", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, expiryInterval) {
		r.running.cancelRevoked(r.cached(), r.peers.Now())
	}
	return nil
}

// cancelRevoked cancels the requests whose credential is no longer valid.
func (t *requestTracker) cancelRevoked(s *snapshot, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for q := range t.requests {
		if !q.mayContinue(s, now) {
			q.cancel(errRevoked)
		}
	}
}
