package access

import (
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	// attemptBurst is the number of wrong credentials that a client may send at once.
	attemptBurst = 20
	// attemptPause is the pause after which it may send another one.
	attemptPause = 3 * time.Second
	// attemptClients is the largest number of clients with a bucket. The others share one.
	attemptClients = 16384
)

// attempts limits the wrong credentials of each client.
type attempts struct {
	now func() time.Time

	mu      sync.Mutex
	clients map[client]*bucket
	others  bucket
}

// client is an address and a kind of credential, with the group of the user's name. A program with
// an old credential thus does not lock out others behind the same balancer.
type client struct {
	addr netip.Addr
	kind string // token or password
	// name is one of 256 groups of names. Their number is limited, because a client can make up names.
	name byte
}

// bucket is a leaky bucket: each failure adds to it, and time drains it.
type bucket struct {
	failures float64
	at       time.Time
}

func newAttempts(now func() time.Time) *attempts {
	return &attempts{now: now, clients: make(map[client]*bucket)}
}

// take counts an attempt in advance. If the client has none left, wait is the time until the next.
// begins reports the first attempt of a burst.
func (a *attempts) take(c client) (wait time.Duration, begins bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := a.bucket(c)
	if b.failures+1 > attemptBurst {
		return time.Duration((b.failures + 1 - attemptBurst) * float64(attemptPause)), false
	}
	b.failures++
	return 0, b.failures == 1
}

// giveBack removes an attempt that was successful.
func (a *attempts) giveBack(c client) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := a.bucket(c)
	b.failures = max(0, b.failures-1)
}

// bucket returns the drained bucket of a client.
func (a *attempts) bucket(c client) *bucket {
	now := a.now()
	b := a.clients[c]
	if b == nil && len(a.clients) >= attemptClients {
		for other, b := range a.clients {
			if b.drain(now); b.failures == 0 {
				delete(a.clients, other)
			}
		}
	}
	switch {
	case b == nil && len(a.clients) >= attemptClients:
		b = &a.others
	case b == nil:
		b = &bucket{at: now}
		a.clients[c] = b
	}
	b.drain(now)
	return b
}

func (b *bucket) drain(now time.Time) {
	b.failures = max(0, b.failures-float64(now.Sub(b.at))/float64(attemptPause))
	b.at = now
}

// addressOf returns the address of the client. For IPv6 it is the /64 network, because one client
// may have all its addresses.
func addressOf(r *http.Request) netip.Addr {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Addr{}
	}
	addr = addr.Unmap().WithZone("")
	if addr.Is6() {
		network, _ := addr.Prefix(64) // never fails for an IPv6 address
		return network.Addr()
	}
	return addr
}
