package accounts

import (
	"cmp"
	"maps"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	// attemptBurst is the number of wrong credentials that a client may send in a burst.
	attemptBurst = 20
	// attemptPause is how long a client must wait before each attempt after its burst.
	attemptPause = 3 * time.Second
	// attemptClients is the maximum number of clients with their own leaky bucket. All further clients
	// share one bucket.
	attemptClients = 16384
)

// attemptLimiter rate-limits each client's wrong credentials with a leaky bucket. A bucket is
// stored as the time at which it will be empty; each failure adds attemptPause to it.
type attemptLimiter struct {
	now func() time.Time

	mu      sync.Mutex
	clients map[limiterKey]*time.Time
	others  time.Time
}

// limiterKey is the key for rate limiting: an address, a credential kind and a group of user names.
// A program with an outdated credential thus does not lock out others behind the same load
// balancer.
type limiterKey struct {
	addr netip.Addr
	kind string // the kind of credential: "token", "password" or "oidc"
	// name is a one-byte hash of the user name. With the full name, one client could fill the map of
	// leaky buckets by inventing names.
	name byte
}

func newAttemptLimiter(now func() time.Time) *attemptLimiter {
	return &attemptLimiter{now: now, clients: make(map[limiterKey]*time.Time)}
}

// take counts an attempt to authenticate against the client's rate limit. If the limit is reached,
// it returns how long the client must wait. The result first is true if the attempt begins a new
// burst.
func (a *attemptLimiter) take(c limiterKey) (wait time.Duration, first bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	empty := a.bucket(c, now)
	level := max(0, empty.Sub(now))
	if wait := level - (attemptBurst-1)*attemptPause; wait > 0 {
		return wait, false
	}
	*empty = now.Add(level + attemptPause)
	return 0, level == 0
}

// refund undoes take for an attempt whose credential was correct.
func (a *attemptLimiter) refund(c limiterKey) {
	a.mu.Lock()
	defer a.mu.Unlock()
	empty := a.bucket(c, a.now())
	*empty = empty.Add(-attemptPause)
}

// bucket returns a client's leaky bucket. If the map of clients is full, it first deletes the empty
// buckets.
func (a *attemptLimiter) bucket(c limiterKey, now time.Time) *time.Time {
	if a.clients[c] == nil && len(a.clients) >= attemptClients {
		maps.DeleteFunc(a.clients, func(_ limiterKey, empty *time.Time) bool { return !empty.After(now) })
	}
	if a.clients[c] == nil && len(a.clients) < attemptClients {
		a.clients[c] = new(time.Time)
	}
	return cmp.Or(a.clients[c], &a.others)
}

// addressOf returns the address of the client. For IPv6 it is the /64 network, because one client
// may have all its addresses.
func addressOf(r *http.Request) netip.Addr {
	// An unparsable address becomes the zero address, so all such clients share one rate limit.
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	addr := remote.Addr().Unmap().WithZone("")
	if addr.Is6() {
		network, _ := addr.Prefix(64) // never fails for an IPv6 address
		return network.Addr()
	}
	return addr
}
