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
	// flightBytes and flightCost bound the open requests to a member. flightBytes limits their
	// expected total size, and flightCost is the minimum cost of one.
	flightBytes = 8 << 20
	flightCost  = 16 << 10
	// stallTimeout bounds the wait for the next answer of a member.
	stallTimeout = 10 * time.Second
	// restTime is how long a member is skipped after a failure.
	restTime    = 5 * time.Second
	openTimeout = time.Second
	// maxSlack bounds the time that is added to the timeouts of a slow line.
	maxSlack = 20 * time.Second
)

var (
	errResting = errors.New("the member is skipped after a failure")
	errLate    = errors.New("the member did not respond in time")
)

// reply is the answer to one question, or its error.
type reply struct {
	answer
	from *link
	err  error
}

// question is an open request. Its channel has room for the reply.
type question struct {
	request
	cost   int64
	pooled bool // a large block goes into a buffer from the pool
	reply  chan<- reply
}

// link sends requests to one member over one stream, which it opens when needed.
type link struct {
	host     host.Host
	member   peer.ID
	speaks   protocol.ID
	patience time.Duration

	flight   *semaphore.Weighted
	size     atomic.Int64 // recent average size of a block, which estimates the cost of a request
	received atomic.Int64 // number of times the member has sent data
	slack    atomic.Int64 // a time.Duration, see noteGap
	// lateAt equals received+1 while the member is too slow, and so gets no new requests.
	lateAt    atomic.Int64
	lateSince atomic.Int64 // Unix time in nanoseconds at which it last became too slow

	failed atomic.Pointer[failure] // the latest failure, or nil

	opening sync.Mutex // held while a stream is opened
	mu      sync.Mutex
	now     *pipe
	closed  bool
	running sync.WaitGroup
}

// failure makes a link skip its member for restTime, or until the failed connection is closed.
type failure struct {
	at   time.Time
	conn network.Conn // nil if no stream was opened
}

func newLink(h host.Host, member peer.ID, patience time.Duration, speaks protocol.ID) *link {
	l := &link{host: h, member: member, speaks: speaks, patience: patience,
		flight: semaphore.NewWeighted(flightBytes)}
	l.size.Store(256 << 10)
	return l
}

// usable reports whether requests are likely to be answered now. It never waits.
func (l *link) usable() bool {
	return !l.late() && !l.resting() && l.connected()
}

func (l *link) connected() bool {
	return l.host.Network().Connectedness(l.member) == network.Connected
}

func (l *link) resting() bool {
	f := l.failed.Load()
	return f != nil && time.Since(f.at) < restTime && (f.conn == nil || !f.conn.IsClosed())
}

func (l *link) rest(conn network.Conn) { l.failed.Store(&failure{time.Now(), conn}) }

// noteGap records a wait between two parts of an answer, which shows how slow the line is. A lost
// packet stalls a congested line for many such gaps, so the timeouts of bulk fetches grow with
// them. Otherwise the line would fill with answers to requests that were given up and repeated.
func (l *link) noteGap(gap time.Duration) {
	if l.patience == bulkPatience {
		l.slack.Store(max(int64(min(16*gap, maxSlack)), l.slack.Load()/16*15))
	}
}

// withSlack extends a timeout according to the recent speed of the line.
func (l *link) withSlack(d time.Duration) time.Duration { return d + time.Duration(l.slack.Load()) }

// timeout returns how long the member may be silent now.
func (l *link) timeout() time.Duration { return l.withSlack(l.patience) }

// late reports whether the member was too slow and has sent nothing since.
func (l *link) late() bool { return l.lateAt.Load() == l.received.Load()+1 }

// markLate marks the member as too slow, unless it has sent data more than so many times.
func (l *link) markLate(received int64) {
	if l.lateAt.Swap(received+1) != received+1 {
		l.lateSince.Store(time.Now().UnixNano())
	}
}

// ask sends a request when the limit on open requests allows it. Like await, it gives up on a
// silent member. The channel gets one reply, which may be an error, and must have room for it.
func (l *link) ask(ctx context.Context, r request, to chan<- reply) {
	q := question{request: r, cost: flightCost, pooled: optionsOf(ctx).scratch != nil, reply: to}
	if r.kind == kindGet {
		q.cost = min(max(l.size.Load(), flightCost), flightBytes)
	}
	if err := l.acquire(ctx, q.cost); err != nil {
		to <- reply{from: l, err: err}
		return
	}
	p, err := l.pipe(ctx)
	if err == nil {
		err = p.send(q)
	}
	if err != nil {
		l.settle(q, answer{}, fmt.Errorf("ask member %s: %w", l.member, err))
	}
}

func (l *link) acquire(ctx context.Context, cost int64) error {
	if l.flight.TryAcquire(cost) {
		return nil
	}
	for {
		received := l.received.Load()
		timed, cancel := context.WithTimeout(ctx, l.timeout())
		err := l.flight.Acquire(timed, cost)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if l.received.Load() == received {
			l.markLate(received)
			return errLate
		}
	}
}

// await waits for the reply to a request for a block, until the member has sent nothing for
// the timeout. If there is no reply, it returns the value of l.received, for markLate.
func (l *link) await(ctx context.Context, replies <-chan reply,
	timeout func() time.Duration) (r reply, received int64, answered bool) {
	for {
		received = l.received.Load()
		late := time.NewTimer(timeout())
		select {
		case r = <-replies:
			late.Stop()
			return r, received, true
		case <-ctx.Done():
			late.Stop()
			return reply{}, received, false
		case <-late.C:
			if l.received.Load() == received {
				return reply{}, received, false
			}
		}
	}
}

// settle delivers the reply to a question.
func (l *link) settle(q question, a answer, err error) {
	l.flight.Release(q.cost)
	if a.kind == answerBlock {
		l.size.Store((7*l.size.Load() + int64(len(a.data))) / 8)
	}
	q.reply <- reply{answer: a, from: l, err: err}
}

// fail closes a stream and skips the member for a while.
func (l *link) fail(p *pipe, err error) {
	l.mu.Lock()
	if l.now == p {
		l.now = nil
		l.rest(p.stream.Conn())
		l.lateAt.Store(0)
	}
	l.mu.Unlock()
	p.end(err)
}

// distrust closes a member's stream after a wrong answer.
func (l *link) distrust(err error) {
	if p := l.current(); p != nil {
		l.fail(p, err)
	}
}

// revive clears earlier failures, because the member has restarted.
func (l *link) revive() {
	l.failed.Store(nil)
	l.lateAt.Store(0)
}

func (l *link) current() *pipe {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now
}

// pipe returns the open stream, or opens one.
func (l *link) pipe(ctx context.Context) (*pipe, error) {
	if p := l.current(); p != nil {
		return p, nil
	}
	l.opening.Lock()
	defer l.opening.Unlock()
	if p := l.current(); p != nil {
		return p, nil
	}
	if l.resting() {
		return nil, errResting
	}
	timed, cancel := context.WithTimeout(network.WithNoDial(ctx, "members are connected already"),
		openTimeout)
	defer cancel()
	stream, err := l.host.NewStream(timed, l.member, l.speaks)
	if err != nil {
		if ctx.Err() == nil && l.connected() {
			l.rest(nil)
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
	l.now = p
	l.running.Go(p.write)
	l.running.Go(p.read)
	return p, nil
}

// close resets the stream and waits for its goroutines.
func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	p := l.now
	l.mu.Unlock()
	if p != nil {
		p.end(context.Canceled)
	}
	l.running.Wait()
}
