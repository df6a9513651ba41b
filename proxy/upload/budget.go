package upload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/httperr"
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
	// maxWait is how long an upload waits for memory. Load balancers usually give up after a minute.
	maxWait = 30 * time.Second
	// minRate is the rate, in bytes a second, that an upload must keep while others wait.
	minRate = 64 << 10
)

// ErrBusy matches the errors of uploads that get no memory, or lose it. Its status is 503.
var ErrBusy = httperr.With(http.StatusServiceUnavailable,
	errors.New("this peer has no memory for more uploads"))

var (
	errNoShare = fmt.Errorf("%w; try again, or send fewer at a time", ErrBusy)
	errEvicted = fmt.Errorf("%w, and has ended this one as too slow; send it again", ErrBusy)
)

// Budget bounds the memory of all uploads of clients. It is safe for concurrent use.
//
// Each upload reserves the most that it is expected to need. A quarter of the budget is for small
// uploads, so that they never wait for large ones. While uploads wait, slow ones are evicted.
type Budget struct {
	small, large pool
	// growing is the part of small whose uploads have proved large, and wait for the other pool.
	growing atomic.Int64
}

// NewBudget returns a budget of some bytes. Uploads wait for at most half of stallTimeout, after
// which the server ends a stalled client.
func NewBudget(bytes int64, stallTimeout time.Duration) *Budget {
	wait := min(maxWait, stallTimeout/2)
	return &Budget{small: pool{size: bytes / 4, wait: wait},
		large: pool{size: bytes - bytes/4, wait: wait}}
}

// Request describes an upload to a Budget.
type Request struct {
	Body    io.ReadCloser
	Length  int64               // of the body; negative: unknown
	MaxCost int64               // the memory for a body of any length
	Writer  http.ResponseWriter // for interrupting a read of the body
}

// Share is the body of an upload that has memory. Reads fail with ErrBusy once the upload is
// evicted, or if its length was unknown and it gets no more memory.
type Share struct {
	budget  *Budget
	ctx     context.Context
	request Request
	read    int64
	probing bool // the length is unknown, and the upload is still small

	mu      sync.Mutex
	pool    *pool         // nil: released
	lag     time.Duration // how far the client is behind minRate
	reading time.Time     // when the running read began; zero: none runs
	err     error
}

// Take waits for the memory of an upload, whose client must be authorized. It fails with ErrBusy.
// The caller reads the body through the share, and calls Release before its handler returns.
func (b *Budget) Take(ctx context.Context, r Request) (*Share, error) {
	s := &Share{budget: b, ctx: ctx, request: r, pool: &b.small, probing: r.Length < 0}
	length := min(r.Length, r.MaxCost)
	if s.probing {
		length = probeLength
	}
	if length > smallLength {
		s.pool = &b.large
	}
	if !s.pool.take(ctx, s, min(r.MaxCost, costOf(length))) {
		return nil, errNoShare
	}
	return s, nil
}

func costOf(length int64) int64 { return baseCost + byteCost*length }

// Read implements io.Reader.
func (s *Share) Read(p []byte) (int, error) {
	if s.probing && s.read > probeLength {
		s.probing = false
		s.grow()
	}
	if err := s.beginRead(); err != nil {
		return 0, err
	}
	n, err := s.request.Body.Read(p)
	s.read += int64(n)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lag = max(0, s.lag+time.Since(s.reading)-time.Duration(n)*time.Second/minRate)
	s.reading = time.Time{}
	if s.err != nil {
		return 0, s.err
	}
	return n, err
}

func (s *Share) beginRead() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.reading = time.Now()
	}
	return s.err
}

// grow moves the share to the pool of large uploads, or sets its error. It keeps its small part
// while it waits, so such shares may fill only half of that pool.
func (s *Share) grow() {
	b := s.budget
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer b.growing.Add(-costOf(probeLength))
	if b.growing.Add(costOf(probeLength)) > b.small.size/2 {
		cancel() // it still gets memory that is free
	}
	granted := b.large.take(ctx, s, s.request.MaxCost)
	unneeded := &b.large
	s.mu.Lock()
	if granted && s.pool != nil {
		s.pool, unneeded = &b.large, &b.small
	} else {
		s.err = errNoShare
	}
	s.mu.Unlock()
	unneeded.release(s)
}

// evict ends the upload if it is waiting for a client that lags by more than maxLag. It reports
// whether it has.
func (s *Share) evict(maxLag time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pool == nil || s.reading.IsZero() || s.lag+time.Since(s.reading) <= maxLag {
		return false
	}
	s.err = errEvicted
	// If the read that is just beginning replaces this deadline, the next call sets it again.
	_ = http.NewResponseController(s.request.Writer).SetReadDeadline(time.Unix(1, 0))
	return true
}

// Err returns the error with which the budget has ended the upload, or nil.
func (s *Share) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Close closes the body. It does not release the memory.
func (s *Share) Close() error { return s.request.Body.Close() }

// Release returns the memory to the budget. It may be called twice.
func (s *Share) Release() {
	s.mu.Lock()
	from := s.pool
	s.pool = nil
	s.mu.Unlock()
	if from != nil {
		from.release(s)
	}
}
