package httpserver

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Forever is the limit of a pause that has none.
const Forever time.Duration = math.MaxInt64 / 2

// Pauses are the limits of an authorized client. Each applies if it exceeds StallOptions.Timeout.
type Pauses struct {
	Sending time.Duration // within the body
	Reading time.Duration // within the response
	// Needed reports whether others need the request's resources. A reader that has paused for
	// StallOptions.Timeout is then ended. It must not block, and may be nil.
	Needed func() bool
}

// AllowPauses replaces the limits of the request that ctx belongs to.
func AllowPauses(ctx context.Context, p Pauses) {
	if limits, ok := ctx.Value(limitsKey{}).(*stallLimits); ok {
		limits.allowed.Store(&p)
	}
}

// SharesWindow reports whether other requests send their bodies over the same HTTP/2 connection.
// An unread body blocks those, because they share a flow control window.
func SharesWindow(ctx context.Context) bool {
	via, _ := ctx.Value(routeKey{}).(route)
	return via.conn != nil && via.conn.requests.bodies() > 1
}

// Stalled reports whether the client of the request that ctx belongs to has paused for too long
// within the body. With HTTP/2 that does not cancel ctx.
func Stalled(ctx context.Context) bool {
	limits, ok := ctx.Value(limitsKey{}).(*stallLimits)
	return ok && limits.stalled.Load()
}

type limitsKey struct{}

// stallLimits are the limits of one request.
type stallLimits struct {
	timeout time.Duration
	hasBody bool
	stalled atomic.Bool            // a read of the body has timed out
	allowed atomic.Pointer[Pauses] // nil: only the timeout applies
}

// sending returns how long a read of the body may be blocked.
func (l *stallLimits) sending() time.Duration {
	if p := l.allowed.Load(); p != nil {
		return max(l.timeout, p.Sending)
	}
	return l.timeout
}

// reading returns how long a write of the response may be blocked at present.
func (l *stallLimits) reading() time.Duration {
	if p := l.allowed.Load(); p != nil && (p.Needed == nil || !p.Needed()) {
		return max(l.timeout, p.Reading)
	}
	return l.timeout
}

// connRequests has the limits of the requests on one connection.
type connRequests struct {
	mu      sync.Mutex
	running []*stallLimits
	last    *stallLimits // of the last finished handler, whose output may still be buffered
}

func (c *connRequests) add(l *stallLimits) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(c.running, l)
}

func (c *connRequests) remove(l *stallLimits) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.running, l)
	c.running, c.last = slices.Delete(c.running, i, i+1), l
}

func (c *connRequests) bodies() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.running {
		if l.hasBody {
			count++
		}
	}
	return count
}

// allowPause reports whether all requests let the client read nothing for longer than paused.
func (c *connRequests) allowPause(paused time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.running) == 0 {
		return c.last != nil && paused < c.last.reading()
	}
	return !slices.ContainsFunc(c.running, func(l *stallLimits) bool { return paused >= l.reading() })
}
