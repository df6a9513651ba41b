package upload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/httpserver"
)

const (
	// UsualCost is the memory of a large upload. Importers collect blocks in batches, and a leaf of
	// dag-pb is in memory both plain and encoded.
	UsualCost = 16 << 20
	// A short upload costs baseCost, mostly for the chunker's buffer, and byteCost for each byte.
	baseCost = 384 << 10
	byteCost = 3
	// smallLength is the greatest length of a small upload.
	smallLength = 1 << 20
	// probeLength is how much of a body of unknown length is read as a small upload. It is less than
	// a chunk, so that no report of progress has begun the response when the upload is refused.
	probeLength = 128 << 10
	// maxWait is how long an upload waits for memory. Many clients never retry.
	maxWait = 10 * time.Minute
	// freePause is how long an upload may pause even if others need its memory or space.
	freePause = time.Minute
	// checksPerPause is how often, within that time, a waiting upload looks at the running ones.
	checksPerPause = 60
	// releaseTimeout is how long EndPaused waits for the handlers of the uploads that it has ended.
	releaseTimeout = 5 * time.Second
)

// ErrBusy matches the errors of uploads that the budget refuses or ends. Its status is 503.
var ErrBusy = httperr.With(http.StatusServiceUnavailable, errors.New("this peer is busy"))

var (
	errNoMemory = fmt.Errorf("%w: it has no memory for more uploads", ErrBusy)
	errNoShare  = fmt.Errorf("%w; try again, or send fewer at a time", errNoMemory)
	errEvicted  = fmt.Errorf("%w, and has ended this one as too slow; send it again", errNoMemory)
	errNoSpace  = fmt.Errorf("%w: it must free space, and has ended this paused upload; send it again",
		ErrBusy)
)

// Budget bounds the memory of all uploads of clients. It is safe for concurrent use.
//
// Each upload reserves the most that it is expected to need, or waits. An upload that makes
// progress keeps its memory. A paused one is evicted when others wait.
type Budget struct {
	// Small uploads have a pool of their own, so that they never wait for large ones. While slow
	// uploads fill a pool, fast and fully spooled uploads use the quick pool instead.
	small, large, quick pool
	// growing is the part of small whose uploads have proved large, and wait for another pool.
	growing    atomic.Int64
	maxGrowing int64
	spools     spoolSpace
	// visitors admits the uploads of the public gateway to this budget. It has no visitors itself.
	visitors *Budget

	maxPause, freePause, wait time.Duration
	spaceNeeded               atomic.Int64 // the Unix time of the last EndPaused

	log      *slog.Logger
	failures atomic.Int64 // since the last warning
	warning  rate.Sometimes
}

// NewBudget returns a budget of some bytes. Uploads may pause for maxPause, and wait for memory for
// at most half of that.
func NewBudget(bytes int64, maxPause time.Duration, log *slog.Logger) *Budget {
	b := newBudget(bytes, maxPause, log)
	b.visitors = newBudget(visitorBytes(bytes), visitorPause, log)
	return b
}

func newBudget(bytes int64, maxPause time.Duration, log *slog.Logger) *Budget {
	wait := min(maxWait, maxPause/2)
	return &Budget{
		small: pool{size: bytes / 16 * 3}, quick: pool{size: bytes / 16},
		large:      pool{size: bytes / 4 * 3},
		maxGrowing: bytes / 8, spools: spoolSpace{size: max(bytes, minSpoolSpace)},
		maxPause: maxPause, freePause: min(freePause, wait/3), wait: wait,
		log: log, warning: rate.Sometimes{Interval: 10 * time.Second},
	}
}

// Request describes an upload to a Budget.
type Request struct {
	Body    io.ReadCloser
	Length  int64               // of the body; negative: unknown
	MaxCost int64               // the memory for a body of any length
	Writer  http.ResponseWriter // for interrupting a read of the body
}

// Take waits for the memory of an upload, whose client must be authorized. It fails with ErrBusy.
// The caller reads the body through the share, and calls Release before its handler returns.
func (b *Budget) Take(ctx context.Context, r Request) (*Share, error) {
	s := &Share{budget: b, ctx: ctx, request: r, probing: r.Length < 0, released: make(chan struct{})}
	home, length := &b.small, min(r.Length, r.MaxCost)
	if s.probing {
		length = probeLength
	}
	if length > smallLength {
		home = &b.large
	}
	if cost := min(r.MaxCost, costOf(length)); !home.tryTake(s, cost) {
		err := s.receiveAhead()
		if err == nil {
			err = b.await(s, home, cost)
		}
		if err != nil {
			s.fail(err)
			s.Release()
			return nil, err
		}
	}
	httpserver.AllowPauses(ctx,
		httpserver.Pauses{Sending: b.maxPause, Reading: b.maxPause, Needed: b.isShort})
	return s, nil
}

func costOf(length int64) int64 { return baseCost + byteCost*length }

// await waits until a share has got bytes from its home pool, or from the quick one. After an
// error the share is in neither.
func (b *Budget) await(s *Share, home *pool, bytes int64) error {
	ctx, cancel := context.WithTimeout(s.ctx, b.wait)
	defer cancel()
	if home.tryTake(s, bytes) {
		return nil
	}
	if home == &b.large && !s.arrived && httpserver.SharesWindow(ctx) {
		return errNoShare // its unread body would stall the uploads that it waits for
	}
	var granted, passing <-chan struct{} = home.enqueue(s, bytes), nil
	for granted != nil && ctx.Err() == nil {
		if passing == nil && bytes <= UsualCost && s.isQuick() && home.hasSlowHolder() {
			passing = b.quick.enqueue(s, bytes)
		}
		select {
		case <-granted:
			b.quick.release(s)
			return nil
		case <-passing:
			home.release(s)
			return nil
		case <-ctx.Done():
		case <-time.After(b.freePause / checksPerPause):
			home.evictPaused(b.freePause)
			b.quick.evictPaused(b.freePause)
		}
	}
	home.release(s)
	b.quick.release(s)
	return errNoShare
}

// grow moves a share of unknown length to the large uploads. It keeps its small part while it
// waits, so the number of such shares is bounded.
func (b *Budget) grow(s *Share) error {
	if !b.large.tryTake(s, s.request.MaxCost) {
		defer b.growing.Add(-costOf(probeLength))
		if b.growing.Add(costOf(probeLength)) > b.maxGrowing {
			return errNoShare
		}
		if err := b.await(s, &b.large, s.request.MaxCost); err != nil {
			return err
		}
	}
	b.small.release(s)
	return nil
}

func (b *Budget) pools() [3]*pool { return [...]*pool{&b.small, &b.large, &b.quick} }

// EndPaused ends the uploads that have paused for a minute, and waits until they have ended. It
// reports whether there were any. A collection keeps all blocks that were used since they began.
func (b *Budget) EndPaused(ctx context.Context) bool {
	b.spaceNeeded.Store(time.Now().Unix())
	var ended []*Share
	for _, p := range b.pools() {
		for _, s := range p.shares() {
			if s.evict(b.freePause, errNoSpace) {
				ended = append(ended, s)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for _, s := range ended {
		select {
		case <-s.released:
		case <-ctx.Done():
		}
	}
	return len(ended) > 0
}

// isShort reports whether somebody needs the memory or the space of paused uploads.
func (b *Budget) isShort() bool {
	return b.small.hasWaiters() || b.large.hasWaiters() ||
		time.Since(time.Unix(b.spaceNeeded.Load(), 0)) < freePause
}

// logFailure logs that the budget has refused or ended an upload.
func (b *Budget) logFailure(err error) {
	b.failures.Add(1)
	b.warning.Do(func() {
		b.log.Warn("uploads were refused or ended; see api.upload_mib in docs/reference/limits.md",
			"count", b.failures.Swap(0), "error", err)
	})
}
