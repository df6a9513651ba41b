package exchange

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"golang.org/x/sync/semaphore"
)

const (
	// maxInflightBytes and minRequestCost bound the open requests to a member. maxInflightBytes limits
	// their expected total size, and minRequestCost is the minimum cost of one.
	maxInflightBytes = 8 << 20
	minRequestCost   = 16 << 10
	// stallTimeout bounds the wait for the next reply of a member.
	stallTimeout = 10 * time.Second
	// cooldownTime is how long a member is skipped after a failure.
	cooldownTime = 5 * time.Second
	openTimeout  = time.Second
	// maxSlack bounds the time that is added to the timeouts of a slow line.
	maxSlack = 20 * time.Second
)

var (
	errCooldown = errors.New("the member is skipped after a failure")
	errTimeout  = errors.New("the member did not respond in time")
)

// callResult is the reply to one call, or its error.
type callResult struct {
	reply
	from *link
	err  error
}

// pendingCall is an open request. Its channel has capacity for the reply.
type pendingCall struct {
	request
	cost   int64
	pooled bool // a large block goes into a buffer from the pool
	result chan<- callResult
}

// link sends requests to one member over one stream, which it opens when needed.
type link struct {
	host        host.Host
	member      peer.ID
	proto       protocol.ID
	idleTimeout time.Duration
	cold        *link         // for the member's cold blocks; nil in that link itself
	readTime    time.Duration // extends all timeouts of a link for cold blocks

	inflight *semaphore.Weighted
	size     atomic.Int64 // recent average size of a reply, which estimates the cost of a request
	received atomic.Int64 // number of times the member has sent data
	slack    atomic.Int64 // a time.Duration, see noteGap
	// slowAt equals received+1 while the member is too slow, and so gets no new requests.
	slowAt    atomic.Int64
	slowSince atomic.Int64 // Unix time in nanoseconds at which it last became too slow

	failed atomic.Pointer[failure] // the latest failure, or nil

	openMu   sync.Mutex // held while a stream is opened
	mu       sync.Mutex
	openPipe *pipe
	closed   bool
	running  sync.WaitGroup
}

// failure makes a link skip its member for cooldownTime, or until the failed connection is closed.
type failure struct {
	at   time.Time
	conn network.Conn // nil if no stream was opened
}

func newLink(h host.Host, member peer.ID, idleTimeout time.Duration, proto protocol.ID) *link {
	plain := func() *link {
		return &link{host: h, member: member, proto: proto, idleTimeout: idleTimeout,
			inflight: semaphore.NewWeighted(maxInflightBytes)}
	}
	l := plain()
	l.size.Store(256 << 10)
	l.cold = plain()
	l.cold.readTime = coldTimeout + 2*time.Second
	return l
}

// usable reports whether requests are likely to get a reply now. It never waits.
func (l *link) usable() bool {
	return !l.isSlow() && !l.inCooldown() && l.connected()
}

func (l *link) isBulk() bool { return l.idleTimeout == bulkIdleTimeout }

func (l *link) connected() bool {
	return l.host.Network().Connectedness(l.member) == network.Connected
}

func (l *link) inCooldown() bool {
	f := l.failed.Load()
	return f != nil && time.Since(f.at) < cooldownTime && (f.conn == nil || !f.conn.IsClosed())
}

func (l *link) coolDown(conn network.Conn) { l.failed.Store(&failure{time.Now(), conn}) }

// noteGap records a wait between two parts of a reply, which shows how slow the line is. A lost
// packet stalls a congested line for many such gaps, so the timeouts of bulk fetches grow with
// them. Otherwise the line would fill with replies to requests that were given up and repeated.
func (l *link) noteGap(gap time.Duration) {
	if l.isBulk() {
		l.slack.Store(max(int64(min(16*gap, maxSlack)), l.slack.Load()/16*15))
	}
}

// withSlack extends a timeout according to the recent speed of the line.
func (l *link) withSlack(d time.Duration) time.Duration {
	return d + l.readTime + time.Duration(l.slack.Load())
}

// timeout returns how long the member may be silent now.
func (l *link) timeout() time.Duration { return l.withSlack(l.idleTimeout) }

// isSlow reports whether the member was too slow and has sent nothing since.
func (l *link) isSlow() bool { return l.slowAt.Load() == l.received.Load()+1 }

// markSlow marks the member as too slow, unless it has sent data more than so many times.
func (l *link) markSlow(received int64) {
	if l.slowAt.Swap(received+1) != received+1 {
		l.slowSince.Store(time.Now().UnixNano())
	}
}

// call sends a request when the limit on open requests allows it. Like await, it gives up on a
// silent member. The channel gets one reply, which may be an error, and must have capacity for it.
func (l *link) call(ctx context.Context, r request, to chan<- callResult) {
	var size int64
	if r.kind == kindGet {
		size = l.size.Load()
	}
	l.callCosting(ctx, r, size, to)
}

// costOf returns the share of maxInflightBytes for a reply of this size.
func costOf(size int64) int64 { return min(max(size, minRequestCost), maxInflightBytes) }

// callCosting is call with the expected size of the reply.
func (l *link) callCosting(ctx context.Context, r request, size int64, to chan<- callResult) {
	q := pendingCall{request: r, cost: costOf(size), pooled: optionsOf(ctx).scratch != nil,
		result: to}
	if err := l.acquire(ctx, q.cost); err != nil {
		to <- callResult{from: l, err: err}
		return
	}
	p, err := l.pipe(ctx)
	if err == nil {
		err = p.send(q)
	}
	if err != nil {
		l.complete(q, reply{}, fmt.Errorf("ask member %s: %w", l.member, err))
	}
}

func (l *link) acquire(ctx context.Context, cost int64) error {
	if l.inflight.TryAcquire(cost) {
		return nil
	}
	for {
		received := l.received.Load()
		timed, cancel := context.WithTimeout(ctx, l.timeout())
		err := l.inflight.Acquire(timed, cost)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if l.received.Load() == received {
			l.markSlow(received)
			return errTimeout
		}
	}
}

// await waits for the reply to a request for a block, until the member has sent nothing for
// the timeout. If there is no reply, it returns the value of l.received, for markSlow.
func (l *link) await(ctx context.Context, replies <-chan callResult,
	timeout func() time.Duration) (r callResult, received int64, replied bool) {
	for {
		received = l.received.Load()
		late := time.NewTimer(timeout())
		select {
		case r = <-replies:
			late.Stop()
			return r, received, true
		case <-ctx.Done():
			late.Stop()
			return callResult{}, received, false
		case <-late.C:
			if l.received.Load() == received {
				return callResult{}, received, false
			}
		}
	}
}

// complete delivers the reply to a call.
func (l *link) complete(q pendingCall, a reply, err error) {
	l.inflight.Release(q.cost)
	// Absent blocks count for bulk fetches, or a distant member would limit those from outside nodes.
	if a.kind == replyBlock || l.isBulk() && q.kind == kindGet && err == nil {
		l.size.Store((7*l.size.Load() + int64(len(a.data))) / 8)
	}
	q.result <- callResult{reply: a, from: l, err: err}
}

// fail closes a stream and skips the member for a while.
func (l *link) fail(p *pipe, err error) {
	l.mu.Lock()
	if l.openPipe == p {
		l.openPipe = nil
		l.coolDown(p.stream.Conn())
		l.slowAt.Store(0)
	}
	l.mu.Unlock()
	p.end(err)
}

// failStream closes a member's stream after a wrong reply.
func (l *link) failStream(err error) {
	if p := l.current(); p != nil {
		l.fail(p, err)
	}
}

// clearFailures clears earlier failures, because the member has restarted.
func (l *link) clearFailures() {
	l.failed.Store(nil)
	l.slowAt.Store(0)
}

func (l *link) current() *pipe {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.openPipe
}

// pipe returns the open stream, or opens one.
func (l *link) pipe(ctx context.Context) (*pipe, error) {
	if p := l.current(); p != nil {
		return p, nil
	}
	l.openMu.Lock()
	defer l.openMu.Unlock()
	if p := l.current(); p != nil {
		return p, nil
	}
	if l.inCooldown() {
		return nil, errCooldown
	}
	timed, cancel := context.WithTimeout(network.WithNoDial(ctx, "members are connected already"),
		openTimeout)
	defer cancel()
	stream, err := l.host.NewStream(timed, l.member, l.proto)
	if err != nil {
		if ctx.Err() == nil && l.connected() {
			l.coolDown(nil)
		}
		return nil, fmt.Errorf("open stream: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		_ = stream.Reset() // no request has used it
		return nil, context.Canceled
	}
	p := &pipe{link: l, stream: stream, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	l.openPipe = p
	l.running.Go(p.write)
	l.running.Go(p.read)
	return p, nil
}

// close resets the stream and waits for its goroutines.
func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	p := l.openPipe
	l.mu.Unlock()
	if p != nil {
		p.end(context.Canceled)
	}
	l.running.Wait()
}
